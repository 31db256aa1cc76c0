//! Gives the handlers of a table their form: methods of the implementation, or a file of functions.
//!
//! In that file they aren't methods, because rustc compiles all methods of a type in the codegen unit
//! of the type's module. An edit of one would then recompile those of all tables.

use quote::ToTokens;
use syn::{FnArg, ImplItemFn};

use crate::output::list;
use crate::template::fill;

/// The number of served tables from which a new project has a file of handlers for each.
const MANY_TABLES: usize = 10;

/// Names that the generated implementation uses, and that a request module may have.
pub(super) const RESERVED: &[&str] = &["bigdecimal", "serde_json", "svc"];

/// The place of a project's handlers.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Layout {
    /// They are the methods of the trait's implementation.
    OneFile,
    /// The implementation forwards to a module for each table.
    FilePerTable,
}

impl Layout {
    /// Chooses the layout of a new project. `module` is that of its implementation.
    pub(super) fn of_new_project(tables: usize, module: &str) -> Self {
        // Cargo would take each file in `src/bin/` for a program.
        if tables >= MANY_TABLES && module != "bin" { Self::FilePerTable } else { Self::OneFile }
    }
}

/// The paths that a file of handlers imports.
pub(super) struct Imports<'a> {
    /// The type that implements the trait.
    pub(super) state: &'a str,
    /// The module of the trait.
    pub(super) svc: &'a str,
    /// The type of a page of rows.
    pub(super) page: &'a str,
    /// The error type of the methods.
    pub(super) error: &'a str,
}

/// The handlers of one table: `methods.rs.in`, filled except for the form of the functions.
pub(super) struct Handlers(pub(super) String);

impl Handlers {
    /// Returns the handlers as methods of the implementation.
    pub(super) fn methods(&self) -> String {
        fill(&self.0, &[("visibility", ""), ("receiver", "&self"), ("self", "self")])
    }

    /// Returns methods of the implementation that call the functions in `module`.
    pub(super) fn forwarders(&self, module: &str) -> String {
        let mut code = String::new();
        for line in self.methods().lines() {
            // The template has each signature on one line, which ends with the opening brace.
            let Ok(method) = syn::parse_str::<ImplItemFn>(&format!("{line}}}")) else { continue };
            let arguments = list(method.sig.inputs.iter().map(|input| match input {
                FnArg::Receiver(_) => "self".to_owned(),
                FnArg::Typed(parameter) => parameter.pat.to_token_stream().to_string(),
            }));
            let name = &method.sig.ident;
            code += &format!("\n{line}\n        {module}::{name}({arguments}).await\n    }}\n");
        }
        code
    }

    /// Returns the file that has the handlers as functions. It imports only what they use.
    pub(super) fn file(&self, table: &str, imports: &Imports<'_>) -> String {
        let mut code = self.functions(last_segment(imports.state));
        let mut lines = vec![format!("use {};\n", imports.state)];
        if shorten(&mut code, "crate::domain", "::") {
            lines.push("use crate::domain;\n".to_owned());
        }

        // The types come first, because their paths begin with that of the module.
        let svc = imports.svc;
        let mut names = Vec::new();
        for path in [imports.page, imports.error] {
            let name = last_segment(path);
            if path == format!("{svc}::{name}") && shorten(&mut code, path, "") {
                names.push(name);
            }
        }
        names.sort_unstable();
        // The root of a crate can't be imported.
        if svc.contains("::") && shorten(&mut code, svc, "::") {
            names.insert(0, "self");
        }
        if !names.is_empty() {
            lines.push(format!("use {svc}::{{{}}};\n", list(names)));
        }
        format!("//! The handlers for `{table}`.\n\n{}{code}", lines.concat())
    }

    /// Returns the handlers as functions that take a reference to the type `state`.
    fn functions(&self, state: &str) -> String {
        // A column of the primary key may have this name.
        let mut app = "app".to_owned();
        while self.0.contains(&format!(", {app}: ")) {
            app.push('_');
        }
        let receiver = format!("{app}: &{state}");
        let values = [("visibility", "pub(super) "), ("receiver", &receiver), ("self", &app)];
        fill(&self.0, &values).replace("\n    ", "\n")
    }
}

fn last_segment(path: &str) -> &str {
    path.rsplit("::").next().unwrap_or(path)
}

/// Replaces a path with its last segment wherever `suffix` follows it. Returns whether that occurs.
fn shorten(code: &mut String, path: &str, suffix: &str) -> bool {
    let long = format!("{path}{suffix}");
    let is_used = code.contains(&long);
    *code = code.replace(&long, &format!("{}{suffix}", last_segment(path)));
    is_used
}
