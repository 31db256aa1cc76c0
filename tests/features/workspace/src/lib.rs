//! An empty crate; its manifest unifies the features of dependencies.
