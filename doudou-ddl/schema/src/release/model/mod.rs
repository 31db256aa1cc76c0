//! The plain data of a sync: versions, differences, transitions and findings. Nothing here runs SQL.

pub(crate) mod difference;
pub(crate) mod expression;
pub(crate) mod finding;
pub(crate) mod likeness;
pub(crate) mod meaning;
pub(crate) mod reads;
pub(crate) mod removal;
pub(crate) mod rule;
pub(crate) mod rule_text;
pub(crate) mod transition;
pub(crate) mod usage;
pub(crate) mod used_tables;
pub(crate) mod version;
