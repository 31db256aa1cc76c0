//! Converts garde's rules to those of the model.

use proc_macro2::TokenStream;
use serde_json::Value;
use syn::ext::IdentExt;
use syn::parse::Parser;
use syn::spanned::Spanned;
use syn::{Attribute, Expr};

use crate::diagnostics::{Diagnostic, Reporter};
use crate::model::{LengthUnit, Rule, RuleKind, Rules, Type, closest};
use crate::parse::attributes::garde::{RuleSyntax, parse_bounds, parse_rules};
use crate::parse::attributes::pattern;
use crate::parse::finding::Finding;
use crate::parse::habits::Habit;
use crate::parse::modules::{ModuleId, Resolved, segments_of};
use crate::parse::state::Types;

/// The rule names, for spelling suggestions.
const RULES: [&str; 25] = [
    "adapt",
    "alphanumeric",
    "ascii",
    "code",
    "contains",
    "credit_card",
    "custom",
    "dive",
    "email",
    "if",
    "inner",
    "ip",
    "ipv4",
    "ipv6",
    "length",
    "matches",
    "pattern",
    "phone_number",
    "prefix",
    "range",
    "rename",
    "required",
    "skip",
    "suffix",
    "url",
];

impl Types<'_> {
    /// Parses the rules of a field or parameter and reports syntax errors.
    pub(crate) fn read_rules(
        &mut self,
        module: ModuleId,
        attributes: &[Attribute],
        ty: &Type,
    ) -> Rules {
        let mut rules = Rules::default();
        for attribute in attributes.iter().filter(|attribute| attribute.path().is_ident("garde")) {
            match attribute.parse_args_with(parse_rules) {
                Ok(written) => self.add_rules(module, written, ty, &mut rules),
                Err(error) => {
                    let finding = Finding::new(error.span(), "this isn't a garde rule", "")
                        .with_help("write `#[garde(length(chars, min = 1))]`");
                    self.modules.found(module, finding, Reporter::Build);
                }
            }
        }
        rules
    }

    fn add_rules(
        &mut self,
        module: ModuleId,
        written: Vec<RuleSyntax>,
        ty: &Type,
        rules: &mut Rules,
    ) {
        // An adapter can redefine any rule, so adapted rules have no known schema.
        let adapted = written.iter().any(|written| written.name == "adapt");
        for written in written {
            let name = written.name.unraw().to_string();
            match &*name {
                "skip" | "adapt" | "rename" | "code" => continue,
                "dive" => {
                    rules.dive = true;
                    continue;
                }
                _ => {}
            }

            self.reject_foreign_rule_keys(module, &name, &written);
            let Some(kind) = self.read_rule(module, &name, &written, ty) else { continue };
            let span = written.name.span();
            if !adapted && is_unsatisfiable(&kind) {
                let message = "no value satisfies this rule: `min` is greater than `max`";
                self.reject(module, span, message, "swap the bounds");
            }
            rules.all.push(Rule {
                kind: if adapted { RuleKind::Other } else { kind },
                arguments: self.rule_arguments(module, &written.arguments),
                span: self.modules.span(module, span),
                name,
            });
        }
    }

    /// Rejects the keys that other validation crates have, such as `message = "…"`.
    fn reject_foreign_rule_keys(&mut self, module: ModuleId, name: &str, written: &RuleSyntax) {
        let span = written.name.span();
        if ["email", "length", "range", "url"].contains(&name)
            && written.arguments.to_string().contains("message =")
        {
            let help = "remove it; a `custom(…)` rule can return a text of your own";
            self.reject(module, span, "garde's rules take no `message`", help);
        }

        let tokens: Vec<_> =
            written.arguments.clone().into_iter().map(|token| token.to_string()).collect();
        let keys = tokens.windows(2).filter(|pair| pair[1] == "=").map(|pair| pair[0].as_str());
        for key in keys {
            let help = match (name, key) {
                ("range", "exclusive_min" | "exclusive_max") => Habit::named("=exclusive_min").cure,
                ("custom", "function") => Habit::named("=custom").cure,
                ("matches", "other") => Habit::named("=must_match").cure,
                ("contains" | "pattern", "pattern" | "path") => "write the value without a key",
                ("email" | "length" | "range" | "url", "code") => "remove it",
                _ => continue,
            };
            self.reject(module, span, format!("garde's `{name}` takes no `{key}`"), help);
        }
    }

    /// Returns the arguments of a rule as text. The runtime's `unique` gets its full path, however
    /// it is imported.
    fn rule_arguments(&mut self, module: ModuleId, arguments: &TokenStream) -> String {
        let text = spell(arguments);
        if text.ends_with("unique")
            && let Ok(path) = syn::parse2::<syn::Path>(arguments.clone())
            && let Some(Resolved::Extern(full)) = self.modules.resolve(module, &segments_of(&path))
            && full == ["doudou_rt", "unique"]
        {
            return "::doudou_rt::unique".to_owned();
        }
        text
    }

    /// Parses a rule on a value of the type `ty`. Reports an unknown rule and returns `None`.
    fn read_rule(
        &mut self,
        module: ModuleId,
        name: &str,
        written: &RuleSyntax,
        ty: &Type,
    ) -> Option<RuleKind> {
        let arguments = &written.arguments;
        Some(match name {
            "required" => RuleKind::Required,
            "ascii" => RuleKind::Ascii,
            "email" => RuleKind::Format("email"),
            "url" => RuleKind::Format("uri"),
            "ip" => RuleKind::Format("ip"),
            "ipv4" => RuleKind::Format("ipv4"),
            "ipv6" => RuleKind::Format("ipv6"),
            "contains" => {
                self.read_text(module, arguments).map_or(RuleKind::Other, RuleKind::Contains)
            }
            "prefix" => self.read_text(module, arguments).map_or(RuleKind::Other, RuleKind::Prefix),
            "suffix" => self.read_text(module, arguments).map_or(RuleKind::Other, RuleKind::Suffix),
            "pattern" => self.read_pattern(module, written),
            "length" => self.read_length_rule(module, written, ty.without_option()),
            "range" => self.read_range(module, written),
            "inner" => {
                let parsed = parse_rules.parse2(arguments.clone());
                let Ok(inner) = parsed else { return Some(RuleKind::Other) };
                let mut rules = Rules::default();
                self.add_rules(module, inner, ty.item(), &mut rules);
                RuleKind::Inner(rules.all)
            }
            "alphanumeric" => RuleKind::Alphanumeric,
            // No JSON Schema equivalent.
            "custom" | "matches" | "credit_card" | "phone_number" | "if" => RuleKind::Other,
            _ => {
                let message = format!("garde has no rule `{name}`");
                let help = unknown_rule_help(name);
                return self.refuse(module, written.name.span(), message, Some(help));
            }
        })
    }

    fn read_length_rule(&mut self, module: ModuleId, written: &RuleSyntax, ty: &Type) -> RuleKind {
        let Some(arguments) = self.read_bounds(module, written, Value::is_u64) else {
            return RuleKind::Other;
        };
        let unit = match (arguments.mode.as_deref(), ty) {
            (Some("chars"), _) => LengthUnit::Chars,
            (Some("bytes"), _) => LengthUnit::Other("bytes"),
            (Some("graphemes"), _) => LengthUnit::Other("graphemes"),
            (Some("utf16"), _) => LengthUnit::Other("UTF-16 units"),
            (_, Type::List(..) | Type::Map(..)) => LengthUnit::Items,
            (_, Type::String) => LengthUnit::Other("bytes"),
            _ => return RuleKind::Other,
        };
        if let (Type::String, LengthUnit::Other(counted)) = (ty, unit) {
            let span = self.modules.span(module, written.name.span());
            self.modules.diagnostics.push(
                Diagnostic::warning(
                    format!("this counts {counted}, which JSON Schema can't express"),
                    span,
                    "",
                )
                .with_help("write `length(chars, …)`: JSON Schema counts characters"),
            );
        }
        let min = arguments.min.as_ref().and_then(Value::as_u64);
        let max = arguments.max.as_ref().and_then(Value::as_u64);
        RuleKind::Length { unit, min, max }
    }

    fn read_range(&mut self, module: ModuleId, written: &RuleSyntax) -> RuleKind {
        let Some(bounds) = self.read_bounds(module, written, Value::is_number) else {
            return RuleKind::Other;
        };
        let min = bounds.min.as_ref().and_then(Value::as_number).cloned();
        let max = bounds.max.as_ref().and_then(Value::as_number).cloned();
        RuleKind::Range { min, max }
    }

    /// Parses `chars, min = 1, max = MAX`. Returns `None` if a bound cannot be evaluated.
    fn read_bounds(
        &mut self,
        module: ModuleId,
        written: &RuleSyntax,
        is_bound: fn(&Value) -> bool,
    ) -> Option<Bounds> {
        let mut bounds = Bounds::default();
        let parsed = parse_bounds.parse2(written.arguments.clone()).ok()?;
        for (name, expression) in parsed {
            let Some(expression) = expression else {
                if !["simple", "bytes", "chars", "graphemes", "utf16"].contains(&&*name) {
                    let help = "write `chars`, `bytes`, `graphemes` or `utf16`, or omit it";
                    self.reject_argument(module, written, &name, help)?;
                }
                bounds.mode = Some(name);
                continue;
            };

            let constant = self.constant(module, &expression)?;
            let value = if is_bound(&constant) { Some(constant) } else { None };
            if value.is_none() && ["min", "max", "equal"].contains(&&*name) {
                let help = "write a number; a length is whole and not negative";
                self.reject_argument(module, written, &name, help)?;
            }
            match &*name {
                "min" => bounds.min = value,
                "max" => bounds.max = value,
                "equal" => (bounds.min, bounds.max) = (value.clone(), value),
                _ => return None,
            }
        }
        Some(bounds)
    }

    /// Rejects an invalid argument of a rule on a parameter. Returns `None` for a field, whose
    /// rules garde reads itself.
    fn reject_argument(
        &mut self,
        module: ModuleId,
        rule: &RuleSyntax,
        name: &str,
        help: &str,
    ) -> Option<()> {
        if !self.in_signature {
            return None;
        }
        let message = format!("`{name}` of this `{}` is invalid", rule.name);
        self.reject(module, rule.name.span(), message, help);
        Some(())
    }

    fn read_pattern(&mut self, module: ModuleId, written: &RuleSyntax) -> RuleKind {
        let Ok(literal) = syn::parse2::<syn::LitStr>(written.arguments.clone()) else {
            if self.read_text(module, &written.arguments).is_some() {
                let help = "write the pattern itself in quotes, or name a `static` of the type `LazyLock<regex::Regex>`";
                self.reject(
                    module,
                    written.arguments.span(),
                    "garde's `pattern` takes no string constant",
                    help,
                );
            }
            return RuleKind::Pattern(None);
        };
        match pattern::to_ecma(&literal.value()) {
            Ok(pattern) => RuleKind::Pattern(Some(pattern)),
            Err((what, instead)) => {
                let span = self.modules.span(module, literal.span());
                let message = format!(
                    "`{what}` means something else in JavaScript's regular expressions: the pattern appears only in the description"
                );
                let warning = Diagnostic::warning(message, span, "");
                self.modules.diagnostics.push(match instead {
                    Some(instead) => warning.with_help(format!("write `{instead}`")),
                    None => warning,
                });
                RuleKind::Pattern(None)
            }
        }
    }

    /// Evaluates a string literal or constant.
    fn read_text(&mut self, module: ModuleId, arguments: &TokenStream) -> Option<String> {
        let expression: Expr = syn::parse2(arguments.clone()).ok()?;
        match self.constant(module, &expression)? {
            Value::String(text) => Some(text),
            _ => None,
        }
    }
}

/// The arguments of `length` or `range`.
#[derive(Default)]
struct Bounds {
    /// The argument without a value, such as `chars`.
    mode: Option<String>,
    min: Option<Value>,
    max: Option<Value>,
}

/// Returns the help for a rule that garde doesn't have.
fn unknown_rule_help(name: &str) -> String {
    if let Some(habit) = Habit::of_key(name) {
        return habit.cure.to_owned();
    }
    match closest(name, RULES) {
        Some(suggestion) => format!("did you mean `{suggestion}`?"),
        None => format!("the rules are `{}`", RULES.join("`, `")),
    }
}

/// Whether a rule's minimum exceeds its maximum.
fn is_unsatisfiable(kind: &RuleKind) -> bool {
    match kind {
        RuleKind::Length { min: Some(min), max: Some(max), .. } => min > max,
        RuleKind::Range { min: Some(min), max: Some(max) } => min.as_f64() > max.as_f64(),
        _ => false,
    }
}

/// Returns the source text of the tokens on one line.
fn spell(tokens: &TokenStream) -> String {
    let written = tokens.span().source_text().filter(|text| !text.contains('\n'));
    written.unwrap_or_else(|| tokens.to_string())
}
