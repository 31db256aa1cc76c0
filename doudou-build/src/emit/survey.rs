//! Generates the code that validates a large value in parts, which bounds the memory for its
//! violations. In that code, `value` borrows the current part and `survey` is its position.

use std::collections::BTreeSet;

use super::code::{Code, lines};
use super::rule_calls;
use crate::model::{OpenField, Openings, Param, Rule, RuleKind, Service, Type, TypeId};

/// Maximum nesting of generic types, which have no function and are visited in place.
const MAX_INLINED: usize = 4;

/// Emits the functions that the surveys of the parameters call.
pub(super) fn emit(service: &Service, code: &mut Code) {
    let mut visits = Visits { service, inlined: 0, called: Vec::new() };
    for param in service.methods.iter().flat_map(|method| &method.params) {
        visits.param(param);
    }
    let mut emitted = BTreeSet::new();
    while let Some((id, path, openings)) = visits.called.pop() {
        if !emitted.insert(id) {
            continue;
        }
        lines!(code, "\n/// Visits the validated parts of a `{}`.", service.type_def(id).name);
        if *service.deprecated.get_or_init(|| service.is_deprecated()) {
            code.push("#[allow(deprecated)]");
        }
        let context = format!("<{path} as ::doudou_rt::garde::Validate>::Context");
        lines!(code, "fn survey_{}(", id.0);
        lines!(code, "survey: &::doudou_rt::codec::Survey<'_, {context}>,\nvalue: &{path},\n) {{");
        code.push(visits.fields(openings).as_deref().unwrap_or("let _ = (survey, value);"));
        code.push("}");
    }
}

/// Emits the survey of a parameter, if it can violate any number of rules.
pub(super) fn push_param(service: &Service, findings: &str, param: &Param, code: &mut Code) {
    if let Some(visit) = (Visits { service, inlined: 0, called: Vec::new() }).param(param) {
        lines!(code, "{findings}.survey(&{}, |survey, value| {{\n{visit}}});", param.ident);
    }
}

/// Writes statements. Each function returns `None` if there is nothing to visit.
struct Visits<'a> {
    service: &'a Service,
    /// The number of enclosing generic types.
    inlined: usize,
    /// The types whose functions are called, with their paths.
    called: Vec<(TypeId, &'a str, &'a Openings)>,
}

impl Visits<'_> {
    /// Visits a parameter, if it can violate any number of rules.
    fn param(&mut self, param: &Param) -> Option<String> {
        let ty = &param.ty.ty;
        let mut is_unbounded = matches!(ty.without_option(), Type::List(..) | Type::Map(..));
        ty.each_named(&mut |id| is_unbounded |= self.service.type_def(id).openings.is_some());
        if !is_unbounded || !param.is_checkable {
            return None;
        }
        self.value(ty, false, &[], true)
    }

    fn fields(&mut self, openings: &Openings) -> Option<String> {
        let visits =
            openings.fields.iter().filter_map(|field| self.field(field, openings.is_refutable));
        non_empty(visits.collect())
    }

    /// Visits a field. With `is_refutable`, the pattern of its variant may fail to match.
    fn field(&mut self, field: &OpenField, is_refutable: bool) -> Option<String> {
        let OpenField { variant, member, key, ty, rules } = field;
        let all: Vec<_> = rules.all.iter().collect();
        let visit = self.value(&ty.ty, ty.is_maybe(), &all, rules.dive)?;

        // The pattern of a variant binds `value` to the field.
        let value = if variant.is_some() { "value".to_owned() } else { format!("&value.{member}") };
        let visit = match key {
            Some(key) => {
                format!("survey.field({key:?}, {value}, |survey, value| {{\n{visit}}});\n")
            }
            None if variant.is_some() => visit,
            None => format!("let value = {value};\n{visit}"),
        };

        let Some(variant) = variant else { return Some(visit) };
        let binding = format!("let {variant} {{ {member}: value, .. }} = value");
        Some(if is_refutable {
            format!("if {binding} {{\n{visit}}}\n")
        } else {
            format!("{{\n{binding};\n{visit}}}\n")
        })
    }

    /// Applies `rules`, and with `dives` validates the declared type in `ty`. With `is_maybe`, an
    /// `Option` in the model is a `doudou_rt::Maybe` in Rust.
    fn value(&mut self, ty: &Type, is_maybe: bool, rules: &[&Rule], dives: bool) -> Option<String> {
        let mut code = Code::default();
        let mut inner = Vec::new();
        for rule in rules {
            match &rule.kind {
                RuleKind::Inner(rules) => inner.extend(rules),
                _ if is_self_contained(rule, ty.without_option()) => {
                    rule_calls::push_call(rule, "value", ty, &mut code, |result, code| {
                        lines!(code, "survey.rule(|| {result});");
                    });
                }
                _ => {}
            }
        }

        let parts = match ty {
            Type::Named(id) if dives => self.named(*id),
            Type::Option(item) => self.value(item, false, &inner, dives).map(|visit| {
                let value = if is_maybe { "value()" } else { "iter().next()" };
                format!("if let Some(value) = value.{value} {{\n{visit}}}\n")
            }),
            Type::List(item, _) => self.value(item, false, &inner, dives).map(|visit| {
                format!("survey.each(value.iter().enumerate(), |survey, value| {{\n{visit}}});\n")
            }),
            Type::Map(_, item) => self.value(item, false, &[], dives).map(|visit| {
                format!("survey.each(value.iter(), |survey, value| {{\n{visit}}});\n")
            }),
            _ => None,
        };
        non_empty(code.into_text() + &parts.unwrap_or_default())
    }

    /// Validates a declared type. Its fields are visited by its function, or in place if it is
    /// generic.
    fn named(&mut self, id: TypeId) -> Option<String> {
        let def = self.service.type_def(id);
        if !def.ruled {
            return None;
        }
        let parts = match &def.openings {
            Some(openings @ Openings { path: Some(path), .. }) => {
                self.called.push((id, path, openings));
                Some(format!("|survey| survey_{}(survey, value)", id.0))
            }
            Some(openings) if self.inlined < MAX_INLINED => {
                self.inlined += 1;
                let visit = self.fields(openings);
                self.inlined -= 1;
                visit.map(|visit| format!("|survey| {{\n{visit}}}"))
            }
            _ => None,
        };
        Some(format!("survey.value(value, {});\n", parts.as_deref().unwrap_or("|_| {}")))
    }
}

fn non_empty(statements: String) -> Option<String> {
    if statements.is_empty() { None } else { Some(statements) }
}

/// Whether a rule can be applied without the names that are in scope at its declaration.
fn is_self_contained(rule: &Rule, ty: &Type) -> bool {
    match (&rule.kind, ty) {
        (RuleKind::Pattern(_), _) => {
            rule_calls::has_literal_pattern(rule) && !rule.arguments.contains('\n')
        }
        (RuleKind::Range { min, max }, Type::Integer(integer)) => {
            !integer.nonzero && min.iter().chain(max).all(|bound| integer.contains(bound))
        }
        (RuleKind::Range { .. }, ty) => matches!(ty, Type::Float(_)),
        (RuleKind::Other, _) => false,
        _ => true,
    }
}
