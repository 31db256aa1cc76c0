//! Tables that map the Rust field names in garde's reports to wire names.

use std::collections::{BTreeMap, BTreeSet};

use super::code::{Code, lines};
use crate::model::{
    Data, Enum, Field, Fields, Rule, RuleKind, Rules, Service, Tagging, Type, TypeId, TypeKind,
};

const NAME: &str = "::doudou_rt::codec::Name";
const NAMES: &str = "::doudou_rt::codec::Names";
const END: &str = "::doudou_rt::codec::Names::END";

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
            TypeKind::Struct(fields) | TypeKind::Tuple(fields) => tables.fields(&[("", fields)]),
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
    /// Returns a reference to the table of a type, or `None` if it has no rules.
    fn reference(&mut self, ty: &Type) -> Option<String> {
        match ty {
            Type::Option(inner) => self.reference(inner),
            // Elements get their own level so that a map key is not mistaken for a field.
            Type::List(inner, _) | Type::Map(_, inner) => {
                let names = self.reference(inner)?;
                Some(format!("&{}", table(&[entry("*", "*", &[], Some(names))])))
            }
            Type::Named(id) => {
                let def = self.service.type_def(*id);
                if !def.ruled {
                    return None;
                }
                if !def.garde.transparent {
                    self.referenced.push(*id);
                    return Some(format!("&NAMES_{}", id.0));
                }
                let TypeKind::Newtype(inner, _) = &def.kind else { return Some(END.to_owned()) };
                Some(self.reference(&inner.ty).unwrap_or_else(|| format!("{NAMES}::EMPTY")))
            }
            _ => None,
        }
    }

    /// Returns the entries for validated fields, each given with the key that encloses it.
    ///
    /// If one Rust name stands for different wire locations, the pointer ends before it.
    fn fields(&mut self, groups: &[(&str, &Fields)]) -> Vec<String> {
        let mut by_name: BTreeMap<&str, Vec<(String, &Field)>> = BTreeMap::new();
        for (key, fields) in groups {
            for field in fields.fields.iter().filter(|field| is_validated(field)) {
                by_name.entry(&field.name).or_default().push((wire_path(key, field), field));
            }
        }

        let mut entries = Vec::new();
        for (name, uses) in &by_name {
            let (wire, field) = &uses[0];
            entries.push(if uses.len() == 1 {
                self.field(name, wire, &field.rules, &field.ty.ty)
            } else if uses.iter().any(|(other, _)| other != wire) {
                final_entry(name, "")
            } else if uses.iter().any(|(_, other)| other.ty.ty != field.ty.ty) {
                final_entry(name, wire)
            } else {
                // The rules of the uses may differ. An entry without rules allows any.
                self.field(name, wire, &Rules::default(), &field.ty.ty)
            });
        }
        entries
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

    /// Returns the table entries for an enum. Garde's paths do not name the variant, so all
    /// variants share one table.
    fn variants(&mut self, item: &Enum) -> Vec<String> {
        let mut structs = Vec::new();
        let mut values = Vec::new();
        for (tagging, variant) in self.service.declared_variants(item) {
            let key: &str = match tagging {
                Tagging::External => &variant.wire,
                Tagging::Adjacent { content, .. } => content,
                Tagging::Internal { .. } | Tagging::Untagged => "",
            };
            match &variant.data {
                Data::Fields(fields) => structs.push((key, fields)),
                data if let Some(TypeKind::Tuple(items)) = self.service.enum_part(data) => {
                    structs.push((key, items));
                }
                Data::Value(value) if self.service.has_rules(&value.ty) => {
                    values.push((key, &value.ty));
                }
                Data::Value(_) | Data::None => {}
            }
        }

        let mut entries = self.fields(&structs);
        if values.is_empty() {
            return entries;
        }

        // Garde calls both a value and the first item of a tuple variant `0`. The first entry wins.
        let mut fields = structs.iter().flat_map(|(_, fields)| &fields.fields);
        let shares_first_item = fields.any(|field| field.name == "0" && is_validated(field));
        if shares_first_item {
            entries.insert(0, final_entry("0", ""));
        } else if let [(key, ty)] = values[..] {
            entries.push(entry("0", key, &[], self.reference(ty)));
        } else {
            let names = self.merged(&values).unwrap_or_else(|| END.to_owned());
            entries.push(entry("0", "", &[], Some(names)));
        }
        entries
    }

    /// Returns one table for the values of several variants, if all of them are structs.
    fn merged(&mut self, values: &[(&str, &Type)]) -> Option<String> {
        let service = self.service;
        let mut structs = Vec::new();
        for (key, ty) in values {
            let Type::Named(id) = ty else { return None };
            let TypeKind::Struct(fields) = &service.type_def(*id).kind else { return None };
            structs.push((*key, fields));
        }
        Some(format!("&{}", table(&self.fields(&structs))))
    }
}

fn is_validated(field: &Field) -> bool {
    !field.rules.all.is_empty() || field.rules.dive
}

/// Returns the keys that lead to a field, separated by `\0`. An empty `enclosing_key` and a
/// flattened field add no level.
fn wire_path(enclosing_key: &str, field: &Field) -> String {
    let levels = [enclosing_key, if field.flatten { "" } else { &field.wire }];
    let levels: Vec<_> = levels.into_iter().filter(|level| !level.is_empty()).collect();
    levels.join("\0")
}

fn table(entries: &[String]) -> String {
    format!("{NAMES} {{ fields: &[{}] }}", entries.join(", "))
}

fn entry(rust: &str, wire: &str, rules: &[&str], inner: Option<String>) -> String {
    let inner = inner.map_or("None".to_owned(), |names| format!("Some({names})"));
    format!("{NAME} {{ rust: {rust:?}, wire: {wire:?}, rules: &{rules:?}, inner: {inner} }}")
}

/// Returns an entry at which the JSON pointer of a violation ends.
fn final_entry(rust: &str, wire: &str) -> String {
    entry(rust, wire, &[], Some(END.to_owned()))
}

fn rule_names(rule: &Rule) -> Vec<&str> {
    match &rule.kind {
        RuleKind::Inner(inner) => inner.iter().flat_map(rule_names).collect(),
        _ => vec![&*rule.name],
    }
}
