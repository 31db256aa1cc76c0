//! Tables that map the Rust field names in garde's reports to wire names.

use std::collections::BTreeSet;

use super::code::{Code, lines};
use crate::model::{
    Data, Enum, Fields, Rule, RuleKind, Rules, Service, Tagging, Type, TypeId, TypeKind,
};

const NAME: &str = "::doudou_rt::codec::Name";
const NAMES: &str = "::doudou_rt::codec::Names";

/// Emits a static table for each type with rules that a parameter contains.
pub(super) fn emit(service: &Service, code: &mut Code) {
    let mut tables = Tables { service, referenced: Vec::new() };
    for param in service.methods.iter().flat_map(|method| &method.params) {
        tables.reference(&param.ty.ty);
    }
    let mut emitted = BTreeSet::new();
    while let Some(id) = tables.referenced.pop() {
        if !emitted.insert(id) {
            continue;
        }
        let def = service.type_def(id);
        let entries = match &def.kind {
            TypeKind::Struct(fields) => tables.fields(fields),
            TypeKind::Newtype(inner, rules) => vec![tables.field("*", "", rules, &inner.ty)],
            TypeKind::Enum(item) => tables.variants(item),
            TypeKind::Reply(_) => Vec::new(),
        };
        lines!(code, "\n/// Wire names of the validated fields of `{}`.", def.name);
        lines!(code, "static NAMES_{}: {NAMES} = {};", id.0, table(&entries));
    }
}

/// Returns an expression for the `&'static` table of a type, or `None` if it has no rules.
pub(super) fn expression(service: &Service, ty: &Type) -> Option<String> {
    let names = Tables { service, referenced: Vec::new() }.reference(ty)?;
    // A literal that refers to a static is not promoted to `'static` on its own.
    Some(if names.ends_with('}') { format!("const {{ {names} }}") } else { names })
}

struct Tables<'a> {
    service: &'a Service,
    /// The types whose static tables were referenced.
    referenced: Vec<TypeId>,
}

impl Tables<'_> {
    fn reference(&mut self, ty: &Type) -> Option<String> {
        match ty {
            Type::Option(inner) => self.reference(inner),
            // Elements get their own level so that a map key is not mistaken for a field.
            Type::List(inner, _) | Type::Map(_, inner) => {
                let names = self.reference(inner)?;
                Some(format!("&{}", table(&[entry("*", "*", &[], Some(names))])))
            }
            Type::Named(id) => {
                let def = Some(self.service.type_def(*id)).filter(|def| def.ruled)?;
                Some(match &def.kind {
                    _ if !def.garde.transparent => {
                        self.referenced.push(*id);
                        format!("&NAMES_{}", id.0)
                    }
                    TypeKind::Newtype(inner, _) => {
                        self.reference(&inner.ty).unwrap_or_else(|| format!("{NAMES}::EMPTY"))
                    }
                    _ => format!("{NAMES}::END"),
                })
            }
            _ => None,
        }
    }

    fn fields(&mut self, fields: &Fields) -> Vec<String> {
        let validated =
            fields.fields.iter().filter(|field| !field.rules.all.is_empty() || field.rules.dive);
        let entries = validated.map(|field| {
            let wire = if field.flatten { "" } else { &*field.wire };
            self.field(&field.name, wire, &field.rules, &field.ty.ty)
        });
        entries.collect()
    }

    fn field(&mut self, rust: &str, wire: &str, rules: &Rules, ty: &Type) -> String {
        let inner = self.reference(ty);
        // The field's type can report its own rules at the same path, so any rule may apply.
        let rules: Vec<&str> = match inner {
            Some(_) => Vec::new(),
            None => rules.all.iter().flat_map(rule_names).collect(),
        };
        entry(rust, wire, &rules, inner)
    }

    /// Garde's paths do not name the variant, so all variants share one table.
    fn variants(&mut self, item: &Enum) -> Vec<String> {
        let end = format!("{NAMES}::END");
        if matches!(item.tagging, Tagging::External | Tagging::Adjacent { .. }) {
            return vec![entry("*", "", &[], Some(end))];
        }
        let (mut entries, mut values) = (Vec::new(), Vec::new());
        for variant in &item.variants {
            match &variant.data {
                Data::Fields(fields) => entries.extend(self.fields(fields)),
                Data::Value(value) if self.service.has_rules(&value.ty) => values.push(&value.ty),
                Data::Value(_) | Data::None => {}
            }
        }
        let inner = match values[..] {
            [] => return entries,
            [only] => self.reference(only),
            _ => self.merged(&values).or(Some(end)),
        };
        entries.push(entry("0", "", &[], inner));
        entries
    }

    /// Returns one table for the fields of several types, if all of them are structs.
    fn merged(&mut self, types: &[&Type]) -> Option<String> {
        let service = self.service;
        let structs = types.iter().map(|ty| match ty {
            Type::Named(id) => match &service.type_def(*id).kind {
                TypeKind::Struct(fields) => Some(fields),
                _ => None,
            },
            _ => None,
        });
        let structs: Vec<&Fields> = structs.collect::<Option<_>>()?;
        let entries: Vec<_> = structs.iter().flat_map(|fields| self.fields(fields)).collect();
        Some(format!("&{}", table(&entries)))
    }
}

fn table(entries: &[String]) -> String {
    format!("{NAMES} {{ fields: &[{}] }}", entries.join(", "))
}

fn entry(rust: &str, wire: &str, rules: &[&str], inner: Option<String>) -> String {
    let inner = inner.map_or("None".to_owned(), |names| format!("Some({names})"));
    format!("{NAME} {{ rust: {rust:?}, wire: {wire:?}, rules: &{rules:?}, inner: {inner} }}")
}

fn rule_names(rule: &Rule) -> Vec<&str> {
    match &rule.kind {
        RuleKind::Inner(inner) => inner.iter().flat_map(rule_names).collect(),
        _ => vec![&*rule.name],
    }
}
