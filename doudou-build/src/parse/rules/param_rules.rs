//! Checks that a parameter's rules fit its type.
//!
//! Rules on fields are compiled by garde's derive, which reports errors in the user's source.
//! Rules on parameters are compiled in generated code, so their errors must be caught here. The
//! conditions mirror the trait implementations of garde 0.23.

use serde_json::Number;
use syn::{Item, Visibility};

use crate::diagnostics::Diagnostic;
use crate::model::{
    Family, LengthUnit, Rule, RuleKind, Rules, Type, TypeRef, Wrapper, closest, ident_text, pascal,
};
use crate::parse::attributes::pattern::to_ecma;
use crate::parse::modules::segments_of;
use crate::parse::state::Types;
use crate::parse::types::extern_check::check_pattern;

/// An error message and a suggested fix.
type Mismatch = (String, String);

/// The garde traits through which a declared type can support `length`.
const LENGTH_TRAITS: [&str; 8] = [
    "HasChars",
    "HasBytes",
    "HasGraphemes",
    "HasUtf16CodeUnits",
    "Chars",
    "Bytes",
    "Graphemes",
    "Utf16CodeUnits",
];

/// The message and the help for rules on or in a collection of the crate indexmap.
const INDEXED: (&str, &str) =
    ("garde can't check an `IndexMap` or an `IndexSet`", "take a `BTreeMap` or a `Vec`");

impl Types<'_> {
    /// Returns the first reason why generated code could not apply the parameter's own rules.
    pub(crate) fn check_param_rules(
        &mut self,
        name: &str,
        ty: &TypeRef,
        rules: &Rules,
    ) -> Option<Diagnostic> {
        self.check_rules(&rules.all, &format!("`{name}`"), &ty.ty, &ty.wrappers)
    }

    /// Returns the reason why generated code could not apply the rules of a parameter's type.
    pub(crate) fn check_type_rules(&mut self, ty: &TypeRef) -> Option<Diagnostic> {
        match self.unreachable_rules(ty) {
            Some((message, help)) => Some(Diagnostic::error(message, ty.span, "").with_help(help)),
            None => self.missing_context(ty),
        }
    }

    /// Reports a type whose rules need a context that the server can't create.
    fn missing_context(&mut self, param: &TypeRef) -> Option<Diagnostic> {
        let mut last_named = None;
        param.ty.each_named(&mut |id| last_named = Some(id));
        let id = last_named?;
        if !self.ruled[id.0] || !self.options.server {
            return None;
        }

        // rustc reports the contexts whose traits aren't all known.
        let context = self.context_without_default(id)?;
        let message =
            format!("the server can't create `{context}`, the garde context of this type");
        let help = format!("implement `Default` for `{context}`, or validate in the method");
        Some(Diagnostic::error(message, param.span, "").with_help(help))
    }

    /// Returns the error of the first rule that can't be applied. `subject` names the value in it.
    fn check_rules(
        &mut self,
        rules: &[Rule],
        subject: &str,
        ty: &Type,
        wrappers: &[Wrapper],
    ) -> Option<Diagnostic> {
        rules.iter().find_map(|rule| self.check_param_rule(rule, subject, ty, wrappers))
    }

    fn check_param_rule(
        &mut self,
        rule: &Rule,
        subject: &str,
        ty: &Type,
        wrappers: &[Wrapper],
    ) -> Option<Diagnostic> {
        let outermost = wrappers.iter().find_map(Wrapper::family);
        if outermost == Some(Family::Indexed) && ["inner", "length"].contains(&&*rule.name) {
            let (message, help) = INDEXED;
            return Some(Diagnostic::error(message, rule.span, "").with_help(help));
        }

        if let (RuleKind::Inner(rules), Type::Option(item) | Type::List(item, _)) = (&rule.kind, ty)
        {
            // The item's wrappers follow the pointers and the `Option` or list itself.
            let pointers = wrappers.iter().take_while(|wrapper| wrapper.is_pointer()).count();
            let item_wrappers = wrappers.get(pointers + 1..)?;
            return self.check_rules(rules, &format!("a value in {subject}"), item, item_wrappers);
        }

        let (message, help) = self
            .wrong_type(rule, subject, ty, wrappers)
            .or_else(|| invalid_pattern(rule))
            .or_else(|| wrong_arguments(rule, &self.options.dependencies))
            .or_else(|| self.private_function(rule))
            .or_else(|| self.missing_function(rule))
            .or_else(|| wrong_bounds(rule, ty.without_option()))?;
        Some(Diagnostic::error(message, rule.span, "").with_help(help))
    }

    /// Rejects a `custom` function that certainly doesn't exist.
    fn missing_function(&mut self, rule: &Rule) -> Option<Mismatch> {
        // If another crate includes the generated code, `crate::` means that crate.
        if rule.name != "custom"
            || rule.is_unique()
            || !self.options.server
            || self.modules.crate_name.is_some()
        {
            return None;
        }
        let path = segments_of(&syn::parse_str(&rule.arguments).ok()?);
        let [_, outer @ .., name] = &path[..] else { return None };
        let help = if let Some(home) = self.modules.lacks_function(&path) {
            let functions = self.modules.items(home).iter().filter_map(|item| match &**item {
                Item::Fn(function) => Some(ident_text(&function.sig.ident)),
                _ => None,
            });
            match closest(name, functions.collect::<Vec<_>>().iter().map(String::as_str)) {
                Some(similar) => format!("did you mean `{similar}`?"),
                None => format!("declare `pub fn {name}`, or correct the path"),
            }
        } else {
            let (module, file) = self.modules.undeclared(outer)?;
            format!("correct the path: {file} declares no `{module}`")
        };
        if !self.modules.compiles_output() {
            return None;
        }
        Some((format!("there is no function `{}`", rule.arguments), help))
    }

    /// Rejects a `custom` function that generated code can't call.
    fn private_function(&mut self, rule: &Rule) -> Option<Mismatch> {
        if rule.name != "custom" {
            return None;
        }
        let path: syn::Path = syn::parse_str(&rule.arguments).ok()?;
        let root = self.modules.root();
        let (home, item) = self.modules.resolve_value(root, &segments_of(&path))?;
        let Item::Fn(function) = &*item else { return None };
        // Generated code sees private items if it is included in their module or below it.
        let mut items = self.modules.items(home).iter();
        let may_include = items.any(|item| matches!(**item, Item::Macro(_) | Item::Mod(_)));
        let is_private = matches!(function.vis, Visibility::Inherited);
        if !is_private || may_include {
            return None;
        }
        let name = &function.sig.ident;
        let message = format!("`{name}` is private: the generated code can't call it");
        Some((message, format!("write `pub fn {name}`")))
    }

    /// Rejects a rule that garde doesn't implement for the type of the value.
    fn wrong_type(
        &mut self,
        rule: &Rule,
        subject: &str,
        ty: &Type,
        wrappers: &[Wrapper],
    ) -> Option<Mismatch> {
        let name = &*rule.name;
        let options = wrappers.iter().take_while(|wrapper| **wrapper == Wrapper::Option).count();
        let ty = ty.without_option();
        let wrappers = &wrappers[options..];
        let (domain, fits) = match name {
            "custom" | "matches" | "if" => return None,
            "required" => ("`Option`s", options > 0),
            // The caller has handled an `inner` that fits.
            "inner" => ("lists and `Option`s", false),
            "length" => ("strings and lists", has_length(rule, ty, wrappers)),
            "range" => ("numbers", wrappers.is_empty() && is_plain_number(ty)),
            _ => {
                let is_plain = matches!(wrappers, [] | [Wrapper::Cow, Wrapper::Str]);
                ("strings", *ty == Type::String && is_plain)
            }
        };
        if fits || (wrappers.is_empty() && self.may_support(name, ty)) {
            return None;
        }

        let arguments = &rule.arguments;
        let written =
            if arguments.is_empty() { name.to_owned() } else { format!("{name}({arguments})") };
        let is_pointer = wrappers.first().is_some_and(Wrapper::is_pointer);
        let help = match (name, ty) {
            _ if is_pointer => "take the value without the pointer".to_owned(),
            ("required", Type::List(..)) => "write `length(min = 1)`".to_owned(),
            ("required", _) => "remove the rule: the parameter is already required".to_owned(),
            ("length", Type::List(..) | Type::Map(..)) => {
                let message =
                    format!("this counts the length of a string, and {subject} isn't one");
                let help = format!("omit the unit to count items, or write `inner({written})`");
                return Some((message, help));
            }
            (_, Type::Bytes | Type::Upload) => {
                "limit the size with `#[limit(\"1MiB\")]`".to_owned()
            }
            ("range", Type::String) => format!("write `length(chars, {arguments})`"),
            ("range", Type::Integer(_)) => "take a plain integer such as `u32`".to_owned(),
            ("length", Type::Integer(_) | Type::Float(_)) => {
                "write `range(min = …, max = …)`".to_owned()
            }
            (_, Type::List(..)) => format!("write `inner({written})` to check each item"),
            (_, Type::Named(_)) => {
                "put the rule on a field of the type, and derive `garde::Validate`".to_owned()
            }
            _ => "remove the rule, or write `custom(crate::function)`".to_owned(),
        };
        let actual = if is_pointer { "a smart pointer".to_owned() } else { self.describe(ty) };
        Some((format!("`{name}` is a rule for {domain}, and {subject} is {actual}"), help))
    }

    /// Whether a type may implement the garde trait behind a rule itself.
    fn may_support(&mut self, rule: &str, ty: &Type) -> bool {
        match (ty, rule) {
            (_, "inner") => false,
            (Type::Extern(ty), _) => !ty.built_in && rule != "required",
            (Type::Named(id), "length") => self.may_implement(*id, &LENGTH_TRAITS),
            (Type::Named(id), "range") => self.may_implement(*id, &["Bounds"]),
            (Type::Named(id), "required") => self.may_implement(*id, &["Required"]),
            (Type::Named(id), _) => self.may_implement(*id, &["AsStr", &pascal(rule)]),
            _ => false,
        }
    }

    fn describe(&self, ty: &Type) -> String {
        match ty {
            Type::Named(id) => format!("of type `{}`", self.origins[id.0].name),
            Type::Extern(ty) => format!("of type `{}`", ty.name),
            Type::Integer(integer) if integer.nonzero => "a `NonZero`".to_owned(),
            Type::Integer(_) | Type::Float(_) => "a number".to_owned(),
            Type::Bool => "a `bool`".to_owned(),
            Type::Char => "a `char`".to_owned(),
            Type::String => "a `String`".to_owned(),
            Type::List(..) => "a list".to_owned(),
            Type::Map(..) => "a map".to_owned(),
            _ => "binary data".to_owned(),
        }
    }

    /// Returns a message and help if garde cannot descend to the rules inside a container.
    fn unreachable_rules(&mut self, param: &TypeRef) -> Option<(&'static str, &'static str)> {
        if self.has_rules(&param.ty) && param.wrappers.contains(&Wrapper::Slice) {
            return Some(("garde can't check the items of a boxed slice", "take a `Vec`"));
        }
        let is_indexed = |wrapper: &Wrapper| wrapper.family() == Some(Family::Indexed);
        if self.has_rules(&param.ty) && param.wrappers.iter().any(is_indexed) {
            return Some(INDEXED);
        }
        let mut ty = &param.ty;
        while let Type::Option(inner) | Type::List(inner, _) | Type::Map(_, inner) = ty {
            if let Type::Map(key, value) = ty
                && self.has_rules(value)
            {
                let is_supported = match **key {
                    Type::String => true,
                    Type::Named(id) => self.may_implement(id, &["PathComponentKind"]),
                    // The model has the same type for `usize` and `u64`; only the text differs.
                    _ => param.rust.contains("Map<usize,"),
                };
                if !is_supported {
                    return Some((
                        "garde can't check the values of a map with this key type",
                        "use `String` keys, or a list of structs",
                    ));
                }
            }
            ty = inner;
        }
        None
    }
}

fn is_plain_number(ty: &Type) -> bool {
    matches!(ty, Type::Float(_)) || matches!(ty, Type::Integer(integer) if !integer.nonzero)
}

/// Whether garde can measure the type in the unit of a `length` rule.
fn has_length(rule: &Rule, ty: &Type, wrappers: &[Wrapper]) -> bool {
    let unit = match rule.kind {
        RuleKind::Length { unit, .. } => unit,
        _ => LengthUnit::Items,
    };
    let is_slice =
        matches!(wrappers, [Wrapper::Vec] | [Wrapper::Box | Wrapper::Arc, Wrapper::Slice]);
    match (ty, unit) {
        (Type::String, _) => matches!(wrappers, [] | [_, Wrapper::Str]),
        (Type::List(..) | Type::Map(..), LengthUnit::Items) => {
            matches!(wrappers, [Wrapper::Box, Wrapper::Slice, ..])
                || !wrappers.first().is_some_and(Wrapper::is_pointer)
        }
        (Type::List(item, _), LengthUnit::Chars) => is_slice && **item == Type::Char,
        (Type::List(item, _), LengthUnit::Other("bytes")) => {
            (is_slice || wrappers == [Wrapper::Array]) && **item == Type::BYTE
        }
        (Type::Extern(ty), unit) => ty.name == "Url" && unit != LengthUnit::Items,
        _ => false,
    }
}

/// Rejects arguments that generated code, which is in another module, cannot evaluate.
fn wrong_arguments(rule: &Rule, crates: &[String]) -> Option<Mismatch> {
    let start = rule.arguments.trim_start_matches("::").split("::").next().unwrap_or_default();
    let help = match (&*rule.name, &rule.kind) {
        _ if rule.is_unique() => return None,
        ("pattern", _)
            if start == "super" || crates.iter().any(|crate_name| crate_name == start) =>
        {
            return None;
        }
        ("custom" | "pattern", _) if rule.arguments.starts_with("crate::") => return None,
        ("pattern", _) if syn::parse_str::<syn::LitStr>(&rule.arguments).is_ok() => return None,
        ("custom" | "pattern", _) => "write the full path, starting with `crate::`",
        ("matches" | "if", _) => "put the parameters into a struct, and the rule on its field",
        ("credit_card" | "phone_number", _) => return None,
        ("length", RuleKind::Other) => {
            "write `length(chars, min = 1, max = 9)` with unsigned literals or `const`s"
        }
        ("range", RuleKind::Other) => {
            "write `range(min = 1, max = 9)` with number literals or `const`s"
        }
        (_, RuleKind::Other) => "write a string literal, or a `const` defined as one",
        _ => return None,
    };
    let message = format!("these arguments of `{}` aren't supported on a parameter", rule.name);
    Some((message, help.to_owned()))
}

/// Finds common mistakes in a pattern, which would panic at the first request.
fn invalid_pattern(rule: &Rule) -> Option<Mismatch> {
    if rule.name != "pattern" {
        return None;
    }
    let literal = syn::parse_str::<syn::LitStr>(&rule.arguments).ok()?;
    let reason = match to_ecma(&literal.value()) {
        Ok(pattern) => check_pattern(&pattern).err()?,
        Err((construct, _)) => match &*construct {
            "(?=" | "(?!" => "look-ahead isn't supported",
            "[" => "a `[` is never closed",
            _ => return None,
        },
    };
    let help = "use syntax that both the `regex` crate and JavaScript have, or write \
                `custom(crate::function)`";
    Some((format!("invalid pattern: {reason}"), help.to_owned()))
}

/// Rejects a bound of `range` that isn't a value of the parameter's type.
fn wrong_bounds(rule: &Rule, ty: &Type) -> Option<Mismatch> {
    let RuleKind::Range { min, max } = &rule.kind else { return None };
    let is_f32 = |bound: &Number| bound.as_f64().is_some_and(|bound| (bound as f32).is_finite());
    min.iter().chain(max).find_map(|bound| {
        let name = match ty {
            Type::Integer(integer) if !integer.contains(bound) => {
                format!("{}{}", if integer.signed { 'i' } else { 'u' }, integer.bits)
            }
            Type::Float(32) if !is_f32(bound) => "f32".to_owned(),
            _ => return None,
        };
        let help = "change the bound or the parameter's type".to_owned();
        Some((format!("{bound} isn't a valid `{name}`"), help))
    })
}
