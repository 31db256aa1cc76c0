//! Finds `T` and `E` in the return type of a method, through any aliases of `Result`.

use std::collections::BTreeMap;
use std::rc::Rc;

use syn::Item;

use crate::diagnostics::Reporter;
use crate::model::{TypeRef, ident_text};
use crate::parse::contract::{MethodSyntax, is_unit, no_result};
use crate::parse::finding::Finding;
use crate::parse::habits::Habit;
use crate::parse::inspect::{last_name, types_of, words};
use crate::parse::modules::{ModuleId, Resolved, segments_of};
use crate::parse::state::Types;

/// Maximum length of a chain of aliases. It ends cycles.
const MAX_ALIASES: usize = 16;

/// A type as it is written in a module. Inside a generic alias, `arguments` has the values of the
/// alias's type parameters by name.
#[derive(Clone)]
struct Written {
    module: ModuleId,
    ty: syn::Type,
    arguments: Rc<BTreeMap<String, Self>>,
}

impl Written {
    /// Returns the right side of an alias in `module`, with `arguments` for its type parameters.
    /// A parameter without an argument gets its default, if it has one.
    fn of_alias(module: ModuleId, alias: &syn::ItemType, arguments: Vec<Self>) -> Self {
        let mut target = Self { module, ty: (*alias.ty).clone(), arguments: Rc::default() };
        let mut arguments = arguments.into_iter();
        for param in alias.generics.type_params() {
            let argument = match (arguments.next(), &param.default) {
                (Some(argument), _) => argument,
                (None, Some((_, default))) => target.inner(default),
                (None, None) => continue,
            };
            Rc::make_mut(&mut target.arguments).insert(ident_text(&param.ident), argument);
        }
        target.inner(&alias.ty)
    }

    /// Returns a type inside this one, or the argument that it stands for.
    fn inner(&self, ty: &syn::Type) -> Self {
        if let syn::Type::Path(path) = ty
            && let Some(name) = path.path.get_ident()
            && let Some(argument) = self.arguments.get(&ident_text(name))
        {
            return argument.clone();
        }
        Self { module: self.module, ty: ty.clone(), arguments: self.arguments.clone() }
    }
}

impl Types<'_> {
    /// Returns a method's output and the index of its error enum, or `None` after an error.
    pub(super) fn read_result(
        &mut self,
        module: ModuleId,
        syntax: &MethodSyntax<'_>,
    ) -> Option<(Option<TypeRef>, Option<usize>)> {
        let (output, error) = match self.expand_result(module, syntax) {
            Ok(expanded) => expanded,
            Err(finding) => {
                self.modules.found(module, finding, Reporter::Build);
                return None;
            }
        };

        self.in_result = true;
        let output =
            if is_unit(&output.ty) { Some(None) } else { self.read_written(&output).map(Some) };
        self.in_result = false;

        // The error type is read even if the output is invalid, so that its mistakes are reported.
        let error = match error {
            Some(error) => self.read_error(error.module, &error.ty).ok()?,
            None => None,
        };
        Some((output?, error))
    }

    /// Expands the aliases of a method's return type. Returns `T`, and `E` if it is written.
    fn expand_result(
        &mut self,
        module: ModuleId,
        syntax: &MethodSyntax<'_>,
    ) -> Result<(Written, Option<Written>), Finding> {
        let mut current = Written { module, ty: syntax.result.clone(), arguments: Rc::default() };
        for _ in 0..MAX_ALIASES {
            let syn::Type::Path(syn::TypePath { path, .. }) = &current.ty else { break };
            let arguments: Vec<_> =
                types_of(path).into_iter().map(|ty| current.inner(ty)).collect();
            let full = match self.modules.resolve_across(current.module, &segments_of(path)) {
                Some(Resolved::Item(id)) => {
                    let Item::Type(alias) = &*self.modules.item(id) else { break };
                    current = Written::of_alias(id.0, alias, arguments);
                    continue;
                }
                Some(Resolved::Extern(full)) => full.join("::"),
                None => last_name(path),
            };
            let full = self.qualify_globbed_result(current.module, full);
            check_is_result(syntax, &full)?;

            if arguments.len() > 2 {
                break;
            }
            let mut arguments = arguments.into_iter();
            let Some(output) = arguments.next() else {
                let label = "the success type is missing".into();
                return Err(Finding { label, ..no_result(syntax.function, None) });
            };
            if let Some(error) = arguments.next() {
                return Ok((output, Some(error)));
            }

            if self.is_standard_result(current.module, path, &full) {
                let message = "this is the standard `Result`, which needs an error type";
                let help = "write `use doudou_rt::Result;`, or `Result<T, E>` with an error enum";
                return Err(Finding::over(syntax.result, message, "").with_help(help));
            }
            self.check_foreign_result(module, syntax, &full)?;
            return Ok((output, None));
        }
        Err(no_result(syntax.function, Habit::of_syntax(&current.ty)))
    }

    /// Turns a bare `Result` into the path of a library's `Result` if the module imports all names
    /// of that library. Returns other paths unchanged.
    fn qualify_globbed_result(&self, module: ModuleId, full: String) -> String {
        if full == "Result" {
            for library in ["actix_web", "anyhow", "eyre", "sqlx"] {
                if self.modules.has_glob(module, library) {
                    return format!("{library}::Result");
                }
            }
        }
        full
    }

    /// Rejects a `Result<T>` with the path `full` if it implies the error type of another library.
    /// This is only a warning if the generated code isn't compiled.
    fn check_foreign_result(
        &mut self,
        module: ModuleId,
        syntax: &MethodSyntax<'_>,
        full: &str,
    ) -> Result<(), Finding> {
        const FOREIGN: [&str; 3] = ["std::io::Result", "serde_json::Result", "reqwest::Result"];

        let is_foreign = FOREIGN.contains(&full)
            || (!full.starts_with("doudou_rt::Result") && Habit::of_path(full).is_some());
        // Only a server needs the error's statuses.
        if is_foreign && self.in_signature && self.options.server {
            let message = format!("the error of `{full}` can't be sent as a response");
            let finding =
                Finding::over(syntax.result, message, "").with_help(Habit::named("Result").cure);
            if self.modules.compiles_output() {
                return Err(finding);
            }
            self.modules.found(module, finding.into_warning(), Reporter::Build);
        }
        Ok(())
    }

    /// Whether a path that resolves to `full` is certainly the standard `Result` in compiled code.
    fn is_standard_result(&mut self, module: ModuleId, path: &syn::Path, full: &str) -> bool {
        let is_bare = full == "Result" && path.segments.len() == 1;
        let may_be_standard = is_bare || full == "std::result::Result";
        if !may_be_standard || !self.modules.compiles_output() {
            return false;
        }
        if !is_bare {
            return true;
        }

        let may_be_imported = self.modules.has_globs(module)
            || self.modules.has_macros(module)
            || self.modules.names_in_scope(module).any(|name| path.segments[0].ident == name);
        !may_be_imported
    }

    /// Reads a type, with the alias's type parameters that it mentions bound to their arguments.
    fn read_written(&mut self, written: &Written) -> Option<TypeRef> {
        let mut bound = BTreeMap::new();
        for (name, argument) in written.arguments.iter() {
            if words(&written.ty).contains(name) {
                bound.insert(name.clone(), self.read_written(argument)?);
            }
        }
        let outer = std::mem::replace(&mut self.bound, bound);
        let read = self.read(written.module, &written.ty);
        self.bound = outer;
        read
    }
}

/// Fails unless a method's return type, which resolves to the path `full`, counts as a `Result`.
fn check_is_result(syntax: &MethodSyntax<'_>, full: &str) -> Result<(), Finding> {
    let name = full.rsplit("::").next().unwrap_or_default();
    // `full` may be the alias of an unread crate, which this crate calls `Result`.
    let is_written_as_result =
        matches!(syntax.result, syn::Type::Path(written) if last_name(&written.path) == "Result");
    if name == "Result" || is_written_as_result {
        return Ok(());
    }

    if name.ends_with("Result") {
        let message = format!("the build script can't find the definition of `{full}`");
        let help = "declare the alias in this crate and import it by name, or write `Result<T, E>`";
        return Err(Finding::over(syntax.result, message, "").with_help(help));
    }
    Err(no_result(syntax.function, Habit::of_path(full)))
}
