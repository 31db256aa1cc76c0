//! Parses a method's parameter and its attributes.

use proc_macro2::Span;
use syn::{Attribute, FnArg, Ident, Pat, Type};

use crate::model::ident_text;
use crate::parse::attributes::{self, Target, body, operation, separator};
use crate::parse::finding::Finding;
use crate::parse::habits::Habit;
use crate::parse::inspect::last_name;

/// A parameter's syntax with its attributes parsed.
pub(crate) struct ParamSyntax<'a> {
    pub(crate) ident: &'a Ident,
    pub(crate) ty: &'a Type,
    pub(crate) attrs: &'a [Attribute],
    pub(crate) place: Option<PlaceSyntax>,
    pub(crate) limit: Option<u64>,
    pub(crate) default: Option<serde_json::Value>,
}

impl ParamSyntax<'_> {
    /// Returns the kind of the parameter's location attribute, if it has one.
    pub(crate) fn location(&self) -> Option<&'static str> {
        self.place.as_ref().map(|place| place.kind)
    }

    /// Returns the placeholder name that would refer to this parameter.
    pub(crate) fn path_name(&self) -> String {
        match &self.place {
            Some(PlaceSyntax { kind: "path", name: Some((name, _)), .. }) => name.clone(),
            _ => ident_text(self.ident),
        }
    }
}

/// A parameter's location attribute.
pub(crate) struct PlaceSyntax {
    /// The attribute's name, such as `header`; `text` or `bytes` for `#[body(…)]`.
    pub(crate) kind: &'static str,
    /// The name on the wire, when one is given.
    pub(crate) name: Option<(String, Span)>,
    pub(crate) separator: Option<char>,
    /// Whether the attribute is `#[form(multipart)]`.
    pub(crate) is_multipart: bool,
    pub(crate) media_types: Vec<String>,
}

impl PlaceSyntax {
    /// Parses a location attribute whose name is `kind`, such as `#[header("x-tenant")]`.
    fn read(kind: &'static str, attribute: &Attribute) -> Result<Self, Finding> {
        if kind == "body" {
            let body::BodySyntax { kind, media_types } = body::read(attribute)?;
            return Ok(Self {
                kind,
                name: None,
                separator: None,
                is_multipart: false,
                media_types,
            });
        }

        // Each option is removed from this copy, so that only the wire name remains.
        let mut attribute = attribute.clone();
        let separator = separator::take(&mut attribute)?;
        let is_multipart =
            kind == "form" && separator.is_none() && separator::take_multipart(&mut attribute);
        let name = attributes::wire_name(&attribute)?;
        Ok(Self { kind, name, separator, is_multipart, media_types: Vec::new() })
    }
}

/// Parses a parameter and its attributes. Returns `None` for `self`, and for a pattern in place of a
/// name, which is reported.
pub(super) fn read_param<'a>(
    input: &'a FnArg,
    findings: &mut Vec<Finding>,
) -> Option<ParamSyntax<'a>> {
    let FnArg::Typed(param) = input else { return None };
    let Pat::Ident(pattern) = &*param.pat else {
        findings.push(unnamed_param(&param.pat, &param.ty));
        return None;
    };

    let mut place = None;
    let mut limit = None;
    let mut default = None;
    for attribute in &param.attrs {
        findings.extend(attributes::stray(attribute, Target::Parameter));
        let ours = attributes::ATTRIBUTES.iter().find(|spec| attribute.path().is_ident(spec.name));
        let Some(spec) = ours.filter(|spec| spec.targets.contains(&Target::Parameter)) else {
            continue;
        };

        match spec.name {
            "limit" => match operation::limit(attribute) {
                Ok(bytes) => limit = Some(bytes),
                Err(finding) => findings.push(finding),
            },
            "default" => match attributes::default(attribute) {
                Ok(value) => {
                    if default.is_some() {
                        findings.push(Finding::over(attribute, "this is given twice", ""));
                    }
                    default = Some(value);
                }
                Err(finding) => findings.push(finding),
            },
            // These depend on the parameter's type and are parsed in `places`.
            "garde" | "example" => {}
            location => {
                if place.is_some() {
                    let message = "a parameter can have only one location";
                    findings.push(Finding::over(attribute, message, "a second one"));
                }
                match PlaceSyntax::read(location, attribute) {
                    Ok(read) => place = Some(read),
                    Err(finding) => findings.push(finding),
                }
            }
        }
    }

    Some(ParamSyntax {
        ident: &pattern.ident,
        ty: &param.ty,
        attrs: &param.attrs,
        place,
        limit,
        default,
    })
}

/// Returns the error for a parameter that has a pattern in place of a name.
fn unnamed_param(pattern: &Pat, ty: &Type) -> Finding {
    let message = "a parameter needs a name";
    let Pat::TupleStruct(extractor) = pattern else {
        return Finding::over(pattern, message, "")
            .with_help("write `name: Type`; the name is used in the request");
    };

    // A pattern such as `Json(user)` is probably an extractor of another framework.
    let name = last_name(&extractor.path);
    if let Some(habit) = Habit::find(&name) {
        return habit.around(ty).finding(extractor, name);
    }
    let advice = Habit::named("+FromRequest").cure;
    Finding::over(extractor, message, "")
        .with_help(format!("write `name: Type`; in place of an extractor, {advice}"))
}
