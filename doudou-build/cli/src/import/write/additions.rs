//! Writes the code that `doudou import` adds to a project.

use std::collections::BTreeSet;

use super::{GeneratedFile, Writer, mentions};
use crate::import::model::{Method, reachable};
use crate::import::modules::Modules;

/// The code for new operations.
pub(in crate::import) struct Additions {
    /// The methods for the trait.
    pub(in crate::import) declarations: String,
    /// The methods for its implementation, which call the modules.
    pub(in crate::import) calls: String,
    /// The paths that both need to import.
    pub(in crate::import) imports: Vec<&'static str>,
    /// The name and the text of each module with handlers.
    pub(in crate::import) handlers: Vec<(String, String)>,
    /// The module with the types that the project lacks, if there are any.
    pub(in crate::import) types: Option<String>,
}

impl Writer<'_> {
    /// `modules` has all methods. `states_security` tells which of them get a `#[security]`.
    pub(in crate::import) fn additions(
        &self,
        modules: &Modules,
        states_security: impl Fn(&Method) -> bool,
    ) -> Additions {
        let mut declarations = GeneratedFile::default();
        let mut calls = GeneratedFile::default();
        for (index, method) in self.api.methods.iter().enumerate() {
            declarations.line(0, "");
            self.declare(index, states_security(method), &mut declarations);
            calls.line(0, "");
            self.implement(method, modules.find(index), &mut calls);
        }
        let mut handlers = Vec::new();
        for (module, methods) in &modules.0 {
            handlers.push((module.clone(), self.handlers(module, methods)));
        }
        let all: Vec<_> = (0..self.api.methods.len()).collect();
        let mut imports = self.imports_for(&all);
        imports.retain(|(pattern, _)| mentions(&calls.text, pattern));
        let new_types = self.new_types();
        let types = if new_types.is_empty() {
            None
        } else {
            Some(self.module_types("Types that `doudou import` has added.", &new_types))
        };
        Additions {
            declarations: declarations.text,
            calls: calls.text,
            imports: imports.into_iter().map(|(_, path)| path).collect(),
            handlers,
            types,
        }
    }

    /// Returns the types that the methods need, without those of the project and their parts.
    fn new_types(&self) -> BTreeSet<usize> {
        let types = &self.api.types;
        let is_new = |id: &usize| !types[*id].exists;
        let roots = self.api.methods.iter().flat_map(Method::types).filter(is_new);
        reachable(roots, |id: usize| types[id].field_types().filter(is_new))
    }
}
