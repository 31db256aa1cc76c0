//! Finds `T` and `E` in the return type of a method, through any aliases of `Result`.

use std::collections::BTreeMap;
use std::rc::Rc;

use syn::Item;

use crate::diagnostics::{Diagnostic, Reporter};
use crate::model::{TypeRef, ident_text};
use crate::parse::contract::{MethodSyntax, is_unit, no_result};
use crate::parse::finding::Finding;
use crate::parse::habits::Habit;
use crate::parse::inspect::{last_name, types_of, words};
use crate::parse::modules::{ModuleId, Resolved, segments_of};
use crate::parse::state::Types;

/// Maximum length of a chain of aliases. It ends cycles.
const MAX_ALIASES: usize = 16;

/// A type where it is written, with the arguments of the alias around it.
#[derive(Clone)]
struct Written {
    module: ModuleId,
    ty: syn::Type,
    arguments: Rc<BTreeMap<String, Self>>,
}

impl Written {
    /// Returns a type inside this one, or the argument that it stands for.
    fn inner(&self, ty: &syn::Type) -> Self {
        let name = if let syn::Type::Path(path) = ty { path.path.get_ident() } else { None };
        let argument = name.and_then(|name| self.arguments.get(&ident_text(name)));
        argument.cloned().unwrap_or_else(|| Self {
            module: self.module,
            ty: ty.clone(),
            arguments: self.arguments.clone(),
        })
    }
}

impl Types<'_> {
    /// Returns a method's output and the index of its error enum, or `None` after an error.
    pub(super) fn read_result(
        &mut self,
        module: ModuleId,
        syntax: &MethodSyntax<'_>,
    ) -> Option<(Option<TypeRef>, Option<usize>)> {
        let expanded = self.expand_result(module, syntax);
        let (output, error) = expanded
            .map_err(|finding| self.modules.found(module, finding, Reporter::Build))
            .ok()?;
        self.in_result = true;
        let output =
            if is_unit(&output.ty) { Some(None) } else { self.read_written(&output).map(Some) };
        self.in_result = false;
        let Some(error) = error else { return Some((output?, None)) };
        let known = self.modules.diagnostics.len();
        let mut number = self.read_error(error.module, &error.ty).ok();
        // A release didn't read the aliases of other crates.
        if number.is_none() && self.modules.dependency(error.module).is_some() {
            let found = self.modules.diagnostics.split_off(known);
            self.modules.diagnostics.extend(found.into_iter().map(Diagnostic::tolerated));
            number = Some(None);
        }
        output.zip(number)
    }

    fn expand_result(
        &mut self,
        module: ModuleId,
        syntax: &MethodSyntax<'_>,
    ) -> Result<(Written, Option<Written>), Finding> {
        let mut current = Written { module, ty: syntax.result.clone(), arguments: Rc::default() };
        for _ in 0..MAX_ALIASES {
            let syn::Type::Path(syn::TypePath { path, .. }) = &current.ty else { break };
            let mut given = types_of(path).into_iter().map(|ty| current.inner(ty));
            let full = match self.modules.resolve_across(current.module, &segments_of(path)) {
                Some(Resolved::Item(id)) => {
                    let Item::Type(alias) = &*self.modules.item(id) else { break };
                    let mut next =
                        Written { module: id.0, ty: (*alias.ty).clone(), arguments: Rc::default() };
                    for param in alias.generics.type_params() {
                        let argument =
                            given.next().or_else(|| Some(next.inner(&param.default.as_ref()?.1)));
                        Rc::make_mut(&mut next.arguments)
                            .extend(argument.map(|ty| (ident_text(&param.ident), ty)));
                    }
                    current = next.inner(&alias.ty);
                    continue;
                }
                Some(Resolved::Extern(full)) => full.join("::"),
                None => last_name(path),
            };
            let is_globbed =
                |name: &&str| full == "Result" && self.modules.has_glob(current.module, name);
            let library = ["actix_web", "anyhow", "eyre", "sqlx"].into_iter().find(is_globbed);
            let full = library.map_or(full, |name| format!("{name}::Result"));
            let wrong = |habit| no_result(syntax.function, habit);
            match full.rsplit("::").next().unwrap_or_default() {
                "Result" => {}
                // The alias of an unread crate, which this one calls `Result`.
                _ if matches!(syntax.result, syn::Type::Path(own) if last_name(&own.path) == "Result") =>
                    {}
                name if name.ends_with("Result") => {
                    let message = format!("the build script can't find the definition of `{full}`");
                    let help = "declare the alias in this crate and import it by name, or write `Result<T, E>`";
                    return Err(Finding::over(syntax.result, message, "").with_help(help));
                }
                _ => return Err(wrong(Habit::of_path(&full))),
            }
            let (output, error) = match (given.next(), given.next(), given.next()) {
                (Some(output), error, None) => (output, error),
                (None, ..) => {
                    return Err(Finding {
                        label: "the success type is missing".into(),
                        ..wrong(None)
                    });
                }
                _ => break,
            };
            if error.is_none() && self.is_standard_result(current.module, path, &full) {
                let message = "this is the standard `Result`, which needs an error type";
                let help = "write `use doudou_rt::Result;`, or `Result<T, E>` with an error enum";
                return Err(Finding::over(syntax.result, message, "").with_help(help));
            }
            let is_foreign = ["std::io::Result", "serde_json::Result", "reqwest::Result"]
                .contains(&&*full)
                || !full.starts_with("doudou_rt::Result") && Habit::of_path(&full).is_some();
            // Only a server needs the error's statuses.
            if is_foreign && error.is_none() && self.in_signature && self.options.server {
                let message = format!("the error of `{full}` can't be sent as a response");
                let finding = Finding::over(syntax.result, message, "")
                    .with_help(Habit::named("Result").cure);
                if self.modules.compiles_output() {
                    return Err(finding);
                }
                self.modules.found(module, finding.tolerated(), Reporter::Build);
            }
            return Ok((output, error));
        }
        Err(no_result(syntax.function, Habit::of_syntax(&current.ty)))
    }

    /// Whether a path that resolves to `full` is certainly the standard `Result` in compiled code.
    fn is_standard_result(&mut self, module: ModuleId, path: &syn::Path, full: &str) -> bool {
        let is_bare = full == "Result" && path.segments.len() == 1;
        if !is_bare && full != "std::result::Result" || !self.modules.compiles_output() {
            return false;
        }
        let modules = &self.modules;
        let may_be_imported = || {
            modules.has_globs(module)
                || modules.has_macros(module)
                || modules.names_in_scope(module).any(|name| path.segments[0].ident == name)
        };
        !is_bare || !may_be_imported()
    }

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
