//! Writes the code that `doudou import` adds to a project.

use std::collections::BTreeSet;

use super::{Source, Writer, mentions};
use crate::import::model::{Method, reachable};

/// The code for the operations of one new module.
pub(in crate::import) struct Additions {
    /// The methods for the trait.
    pub(in crate::import) declarations: String,
    /// The methods for its implementation, which call the module.
    pub(in crate::import) calls: String,
    /// The paths that both need to import.
    pub(in crate::import) imports: Vec<&'static str>,
    /// The module with the handlers.
    pub(in crate::import) handlers: String,
    /// The module with the types that the project lacks, if there are any.
    pub(in crate::import) types: Option<String>,
}

impl Writer<'_> {
    /// `states_security` asks for a `#[security]` on each method.
    pub(in crate::import) fn additions(&self, module: &str, states_security: bool) -> Additions {
        let mut declarations = Source::default();
        let mut calls = Source::default();
        for (index, method) in self.api.methods.iter().enumerate() {
            declarations.line(0, "");
            self.declare(index, states_security, &mut declarations);
            calls.line(0, "");
            self.stub(method, "async fn", ("&self", None), Some(module), &mut calls);
        }
        let all: Vec<_> = (0..self.api.methods.len()).collect();
        let mut imports = self.imports_for(&all);
        imports.retain(|(pattern, _)| mentions(&calls.text, pattern));
        let types = self.new_types();
        Additions {
            declarations: declarations.text,
            calls: calls.text,
            imports: imports.into_iter().map(|(_, path)| path).collect(),
            handlers: self.handlers(module, &all),
            types: (!types.is_empty()).then(|| self.module_types(module, &types)),
        }
    }

    /// Returns the types that the methods need, without those of the project and their parts.
    fn new_types(&self) -> BTreeSet<usize> {
        let types = &self.api.types;
        let is_new = |id: &usize| !types[*id].exists;
        let roots = self.api.methods.iter().flat_map(Method::types).filter(is_new);
        reachable(roots, |id| types[id].fields().filter_map(|it| it.ty.declared()).filter(is_new))
    }
}
