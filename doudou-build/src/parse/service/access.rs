//! Finds the methods that admit more callers than their trait or their neighbours suggest.

use std::collections::HashMap;

use doudou_text::keep::KEEP;
use syn::{ItemTrait, TraitItem};

use crate::diagnostics::{Diagnostic, Span};
use crate::model::Method;
use crate::parse::attributes::operation::OperationSyntax;
use crate::parse::modules::ModuleId;
use crate::parse::state::Types;

/// Formats the arguments of an attribute.
fn quoted<'a>(names: impl IntoIterator<Item = &'a String>) -> String {
    names.into_iter().map(|name| format!("{name:?}")).collect::<Vec<_>>().join(", ")
}

impl Types<'_> {
    /// Reports the methods that lack a guard which other methods have, or that weaken one of the
    /// trait's guards.
    pub(super) fn check_access(&mut self, module: ModuleId, item: &ItemTrait, methods: &[Method]) {
        let trait_span = self.modules.span(module, item.ident.span());
        let mut inherited = OperationSyntax::read(&item.attrs, &mut Vec::new());
        let grant = inherited.roles.iter().chain(&inherited.scopes).flatten().next().cloned();
        // A comment above the trait names the scopes that its methods may replace.
        let kept = self.modules.sources.keep_comments(trait_span);
        if let Some(scopes) = &mut inherited.scopes {
            scopes.retain(|scope| !kept.iter().any(|comment| comment.has(scope)));
        }
        self.refuse_idle_annotations(trait_span, &inherited);

        let by_span: HashMap<_, _> = methods.iter().map(|method| (method.span, method)).collect();
        let guarded =
            methods.iter().find(|method| !method.security.is_empty() || !method.callers.is_empty());
        let scoped =
            methods.iter().find(|method| method.accepts_keys() && !method.scopes.is_empty());
        for member in &item.items {
            let TraitItem::Fn(function) = member else { continue };
            let span = self.modules.span(module, function.sig.ident.span());
            let Some(method) = by_span.get(&span) else { continue };
            let written = OperationSyntax::read(&function.attrs, &mut Vec::new());

            if let Some(guarded) = guarded
                && written.security.is_none()
                && inherited.security.is_none()
                && method.callers.is_empty()
            {
                self.report_missing_security(method, guarded);
            }
            for Widening { at, message, help } in
                widenings(method, &written, &inherited, grant.as_deref())
            {
                let at = at.map_or(span, |at| self.modules.span(module, at));
                let error = Diagnostic::error(message, at, "").with_help(help);
                self.modules.diagnostics.push(error.unless_kept());
            }
            if let Some(scoped) = scoped
                && method.accepts_keys()
                && method.scopes.is_empty()
            {
                self.warn_of_missing_scopes(method, scoped);
            }
            self.refuse_idle_annotations(span, &written);
        }
    }

    /// Reports that `method` is public without saying so, while `guarded` isn't public.
    fn report_missing_security(&mut self, method: &Method, guarded: &Method) {
        let message = format!(
            "`{}` has no `#[security]`, unlike `{}`, so anyone can call it",
            method.name, guarded.name
        );
        let help = "put `#[security(…)]` on it or on the trait, or `#[security(none)]` \
                    for public access";
        // No comment lifts this error, because `#[security(none)]` states the same intent.
        self.report(method.span, message, help);
    }

    /// Warns that `method` accepts an API key whose scopes are meant only for `scoped`.
    fn warn_of_missing_scopes(&mut self, method: &Method, scoped: &Method) {
        // `Sessions` refuses these keys. Other code can't be made to.
        if self.options.has_logins {
            return;
        }

        let message = format!(
            "`{}` has no `#[scopes]`, so an API key that is meant only for `{}` passes it too",
            method.name, scoped.name
        );
        let help = "give it `#[scopes(…)]`, or a `#[security]` without API keys";
        self.push_unless_kept(
            Diagnostic::warning(message, method.span, "").about("scopes").with_help(help),
        );
    }

    /// Refuses annotations that look like guards, unless the item has the guard too.
    fn refuse_idle_annotations(&mut self, span: Span, operation: &OperationSyntax) {
        for (key, _) in &operation.annotations {
            let plural = format!("{}s", key.trim_end_matches('s'));
            let is_idle = match &*plural {
                "roles" => operation.roles.is_none(),
                "scopes" => operation.scopes.is_none(),
                _ => false,
            };
            if is_idle {
                let message = format!("`#[annotation({key} = …)]` restricts no caller by itself");
                let error = Diagnostic::error(message, span, "")
                    .about(&format!("annotation:{key}"))
                    .with_help(format!("write `#[{plural}(\"…\")]`"));
                self.modules.diagnostics.push(error.unless_kept());
            }
        }
    }
}

/// An attribute of a method that admits a caller which the trait would refuse.
struct Widening {
    /// Span of the attribute, if the method has it itself.
    at: Option<proc_macro2::Span>,
    message: String,
    help: String,
}

/// Compares the attributes that are `written` on a method with those of its trait. `grant` is a
/// role or scope of the trait. `#[security(none)]` alone isn't listed, because its intent is clear.
fn widenings(
    method: &Method,
    written: &OperationSyntax,
    inherited: &OperationSyntax,
    grant: Option<&str>,
) -> Vec<Widening> {
    let name = &method.name;
    let mut widenings = Vec::new();

    // A caller needs all of the scopes, so dropping one admits more callers.
    let dropped = inherited.scopes.iter().flatten().filter(|scope| !method.scopes.contains(scope));
    let scope = dropped.clone().map(String::as_str).collect::<Vec<_>>().join("`, `");
    if written.scopes.is_some() && !scope.is_empty() {
        widenings.push(Widening {
            at: written.scopes_at,
            message: format!(
                "these scopes replace those of the trait, so `{name}` doesn't need `{scope}`"
            ),
            help: format!(
                "write `#[scopes({})]`. If all methods may replace \
                 them, name them in a comment `{KEEP} …` above the trait",
                quoted(dropped.chain(&method.scopes))
            ),
        });
    }

    // A caller needs to match only one of the roles or callers, so adding one admits more.
    for (kind, at, of_method, of_trait) in [
        ("roles", written.roles_at, &written.roles, &inherited.roles),
        ("callers", written.callers_at, &written.callers, &inherited.callers),
    ] {
        let (Some(of_method), Some(of_trait)) = (of_method, of_trait) else { continue };
        let added = of_method.iter().filter(|name| !of_trait.contains(name)).map(String::as_str);
        let added = added.collect::<Vec<_>>().join("` or `");
        if !added.is_empty() {
            widenings.push(Widening {
                at,
                message: format!(
                    "these {kind} replace those of the trait, so `{name}` admits `{added}` alone"
                ),
                help: format!(
                    "list only {kind} of the trait ({}), or move the method",
                    quoted(of_trait)
                ),
            });
        }
    }

    if method.anonymous
        && let Some(grant) = grant
    {
        widenings.push(Widening {
            at: written.security_at,
            message: format!(
                "`none` makes `{name}` public, so it doesn't need the trait's `{grant}`"
            ),
            help: "remove `none`".to_owned(),
        });
    }
    widenings
}
