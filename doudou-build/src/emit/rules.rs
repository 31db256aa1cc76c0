//! Generates the validation of a method's arguments.
//!
//! An `impl Validate` can come from anywhere, so the model can't know every type that has rules.
//! For the others, the generated code asks rustc through the runtime's `Checkable`.

use super::code::{Code, lines};
use super::rule_calls::push_call;
use super::{fresh, survey, wire_names};
use crate::model::{Method, Param, Place, Rule, RuleKind, Service, Type};

/// Returns the Rust code for a parameter location.
pub(super) fn place(place: Place) -> &'static str {
    match place {
        Place::Path => "::doudou_rt::codec::Place::Path",
        Place::Header => "::doudou_rt::codec::Place::Header",
        Place::Cookie => "::doudou_rt::codec::Place::Cookie",
        Place::Form => "::doudou_rt::codec::Place::Form",
        Place::Part => "::doudou_rt::codec::Place::Part",
        _ => "::doudou_rt::codec::Place::Query",
    }
}

/// Whether a parameter has rules, or a type for which the user's code may implement `Validate`.
pub(super) fn may_have_rules(param: &Param) -> bool {
    !param.rules.all.is_empty() || may_validate(&param.ty.ty)
}

fn may_validate(ty: &Type) -> bool {
    match ty {
        Type::Option(inner) | Type::List(inner, _) | Type::Map(_, inner) => may_validate(inner),
        Type::Extern(ty) => !ty.built_in,
        ty => matches!(ty, Type::Named(_)),
    }
}

/// Emits code that runs all rules of `params` and then returns any violations together. Where the
/// model has no rules, rustc decides whether a type is validated.
pub(super) fn push_checks(service: &Service, method: &Method, params: &[&Param], code: &mut Code) {
    let params: Vec<_> = params.iter().copied().filter(|param| may_have_rules(param)).collect();
    if params.iter().any(|param| !param.rules.all.is_empty() || service.has_rules(&param.ty.ty)) {
        push_findings(service, method, &params, code);
    } else if !params.is_empty() {
        let values: Vec<_> = params.iter().map(|param| &*param.ident).collect();
        lines!(code, "::doudou_rt::if_validated! {{\n{} =>", values.join(",\n"));
        push_findings(service, method, &params, code);
        code.push("}");
    }
}

/// Emits the statements that collect the violations of `params`, and fail if there are any.
fn push_findings(service: &Service, method: &Method, params: &[&Param], code: &mut Code) {
    let findings = fresh("findings", &method.params);
    lines!(code, "let mut {findings} = ::doudou_rt::codec::Findings::new();");
    for param in params {
        let value = format!("&{}", param.ident);
        let wire = &param.wire;
        let place = place(param.place);
        let is_json_part = param.place == Place::Part && service.is_json_part(&param.ty.ty);
        let checks = Checks { findings: &findings, param, is_json_part };
        checks.push(&param.rules.all, &value, &param.ty.ty, &[], code);
        if !may_validate(&param.ty.ty) {
            continue;
        }

        // The parameter's type may have rules of its own.
        let names = wire_names::expression(service, &param.ty.ty);
        survey::push_param(service, &findings, param, code);
        let value = if param.is_checkable && names.is_some() {
            value
        } else {
            format!("::doudou_rt::codec::Checkable({value}).get()")
        };
        let names = names.as_deref().unwrap_or("::doudou_rt::codec::Names::EMPTY");
        match param.place {
            Place::Body => lines!(code, "{findings}.body({value}, {names});"),
            Place::QueryFields => lines!(code, "{findings}.fields({place}, {value}, {names});"),
            _ if is_json_part => lines!(code, "{findings}.part({wire:?}, {value}, {names});"),
            _ => lines!(code, "{findings}.parameter({place}, {wire:?}, {value}, {names});"),
        }
    }

    match method.error {
        Some(error) if service.takes_violations[error] => {
            lines!(code, "{findings}.finish_as::<{}>()?;", service.errors[error].rust);
        }
        _ => lines!(code, "{findings}.finish()?;"),
    }
}

/// Emits the rules written on one parameter.
struct Checks<'a> {
    /// The variable that collects violations.
    findings: &'a str,
    param: &'a Param,
    is_json_part: bool,
}

impl Checks<'_> {
    /// Emits the checks of `rules`. `value` is an expression that borrows the checked value, and
    /// `indexes` are the variables of the enclosing loops.
    fn push(&self, rules: &[Rule], value: &str, ty: &Type, indexes: &[String], code: &mut Code) {
        for rule in rules {
            match &rule.kind {
                RuleKind::Inner(rules) if rules.is_empty() => {}
                RuleKind::Inner(rules) => self.push_inner(rules, value, ty, indexes, code),
                _ => push_call(rule, value, ty, code, |result, code| {
                    self.push_result(rule, result, indexes, code);
                }),
            }
        }
    }

    /// Emits the checks of garde's `inner(…)`, for the value of an `Option` or each item of a list.
    fn push_inner(
        &self,
        rules: &[Rule],
        value: &str,
        ty: &Type,
        indexes: &[String],
        code: &mut Code,
    ) {
        let container = value.trim_start_matches('&');
        let mut indexes = indexes.to_vec();
        if matches!(ty, Type::Option(_)) {
            lines!(code, "if let Some(item) = {container}.iter().next() {{");
        } else if self.is_json_part || self.param.place == Place::Body {
            let index = format!("index_{}", indexes.len());
            lines!(code, "for ({index}, item) in {container}.iter().enumerate() {{");
            indexes.push(index);
        } else {
            lines!(code, "for item in {container}.iter() {{");
        }
        self.push(rules, "item", ty.item(), &indexes, code);
        code.push("}");
    }

    /// Emits the statement that adds the expression `result` of a rule to the findings.
    fn push_result(&self, rule: &Rule, result: &str, indexes: &[String], code: &mut Code) {
        let wire = &self.param.wire;
        let place = place(self.param.place);
        let indexes = indexes.join(", ");
        let (function, location) = match self.param.place {
            Place::Body | Place::Text | Place::Bytes => ("check_body", format!("&[{indexes}]")),
            Place::QueryFields => ("check_fields", place.to_owned()),
            _ if self.is_json_part => ("check_part", format!("{wire:?}, &[{indexes}]")),
            _ => ("check", format!("{place}, {wire:?}")),
        };
        lines!(code, "{}.{function}({location}, {:?}, {result});", self.findings, rule.name);
    }
}
