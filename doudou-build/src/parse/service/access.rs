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
    pub(super) fn check_access(&mut self, module: ModuleId, item: &ItemTrait, methods: &[Method]) {
        let mut inherited = OperationSyntax::read(&item.attrs, &mut Vec::new());
        let grant = inherited.roles.iter().chain(&inherited.scopes).flatten().next().cloned();
        // A comment above the trait names the scopes that its methods may replace.
        let kept = self.modules.sources.keep_comments(self.modules.span(module, item.ident.span()));
        if let Some(scopes) = &mut inherited.scopes {
            scopes.retain(|scope| !kept.iter().any(|comment| comment.has(scope)));
        }
        let by_span: HashMap<_, _> = methods.iter().map(|method| (method.span, method)).collect();
        let guarded =
            methods.iter().find(|method| !method.security.is_empty() || !method.callers.is_empty());
        let scoped =
            methods.iter().find(|method| method.accepts_keys() && !method.scopes.is_empty());
        self.warn_of_annotations(self.modules.span(module, item.ident.span()), &inherited);
        for member in &item.items {
            let TraitItem::Fn(function) = member else { continue };
            let span = self.modules.span(module, function.sig.ident.span());
            let Some(method) = by_span.get(&span) else { continue };
            let own = OperationSyntax::read(&function.attrs, &mut Vec::new());
            if let Some(other) = guarded
                && own.security.is_none()
                && inherited.security.is_none()
                && method.callers.is_empty()
            {
                let message = format!(
                    "`{}` has no `#[security]`, unlike `{}`, so anyone can call it",
                    method.name, other.name
                );
                let help = "put `#[security(…)]` on it or on the trait, or `#[security(none)]` \
                            for public access";
                // The edition accepts no comment in place of the attribute.
                let found = if self.options.has_edition {
                    Diagnostic::error(message, span, "")
                } else {
                    self.refusal(message, span).about("security").unless_named()
                };
                self.modules.diagnostics.push(found.with_help(help));
            }
            for (at, message, help) in widenings(method, &own, &inherited, grant.as_deref()) {
                let at = at.map_or(span, |at| self.modules.span(module, at));
                self.push_unless_kept(self.refusal(message, at).with_help(help));
            }
            // With the edition, `Sessions` refuses these keys. Other code can't be made to.
            if let Some(other) = scoped
                && method.accepts_keys()
                && method.scopes.is_empty()
                && !(self.options.has_edition && self.options.has_logins)
            {
                let message = format!(
                    "`{}` has no `#[scopes]`, so an API key that is meant only for `{}` passes it too",
                    method.name, other.name
                );
                let mut help =
                    "give it `#[scopes(…)]`, or a `#[security]` without API keys".to_owned();
                if self.options.has_logins {
                    help += "; with doudou's edition, such a key always gets a 403 here";
                }
                self.push_unless_kept(
                    Diagnostic::warning(message, span, "").about("scopes").with_help(help),
                );
            }
            self.warn_of_annotations(span, &own);
        }
    }

    /// Warns of annotations that look like guards.
    fn warn_of_annotations(&mut self, span: Span, own: &OperationSyntax) {
        for (key, _) in &own.annotations {
            let plural = format!("{}s", key.trim_end_matches('s'));
            if matches!(&*plural, "roles" | "scopes") {
                let message = format!("`#[annotation({key} = …)]` restricts no caller by itself");
                let help = format!("write `#[{plural}(\"…\")]`");
                self.push_unless_kept(
                    Diagnostic::warning(message, span, "")
                        .about(&format!("annotation:{key}"))
                        .with_help(help),
                );
            }
        }
    }
}

/// Lists the attributes of a method that admit a caller which its trait would refuse, each with a
/// message and a cure. `#[security(none)]` alone states that clearly enough. `grant` is a role or
/// scope of the trait.
fn widenings(
    method: &Method,
    own: &OperationSyntax,
    inherited: &OperationSyntax,
    grant: Option<&str>,
) -> Vec<(Option<proc_macro2::Span>, String, String)> {
    let name = &method.name;
    let mut found = Vec::new();
    let dropped = inherited.scopes.iter().flatten().filter(|scope| !method.scopes.contains(scope));
    let scope = dropped.clone().map(String::as_str).collect::<Vec<_>>().join("`, `");
    if own.scopes.is_some() && !scope.is_empty() {
        found.push((
            own.scopes_at,
            format!("these scopes replace those of the trait, so `{name}` doesn't need `{scope}`"),
            format!(
                "write `#[scopes({})]`. If all methods may replace \
                 them, name them in a comment `{KEEP} …` above the trait",
                quoted(dropped.chain(&method.scopes))
            ),
        ));
    }
    for (kind, at, own, inherited) in [
        ("roles", own.roles_at, &own.roles, &inherited.roles),
        ("callers", own.callers_at, &own.callers, &inherited.callers),
    ] {
        let Some((own, inherited)) = own.as_ref().zip(inherited.as_ref()) else { continue };
        let added = own.iter().filter(|name| !inherited.contains(name)).map(String::as_str);
        let added = added.collect::<Vec<_>>().join("` or `");
        if !added.is_empty() {
            found.push((
                at,
                format!(
                    "these {kind} replace those of the trait, so `{name}` admits `{added}` alone"
                ),
                format!(
                    "list only {kind} of the trait ({}), or move the method",
                    quoted(inherited)
                ),
            ));
        }
    }
    if let Some(grant) = grant.filter(|_| method.anonymous) {
        found.push((
            own.security_at,
            format!("`none` makes `{name}` public, so it doesn't need the trait's `{grant}`"),
            "remove `none`".to_owned(),
        ));
    }
    found
}
