//! Finds the untagged variants that serde reads as an earlier one.

use std::collections::HashMap;

use crate::diagnostics::Diagnostic;
use crate::model::types::is_string;
use crate::model::{Data, Enum, Field, Fields, Service, Type, TypeKind, TypeRef};

/// Something that the values of a variant have. A type is given by its `Debug` text.
#[derive(PartialEq, Eq, Hash)]
enum Feature {
    Null,
    Type(String),
    Object,
    Field { key: String, ty: String },
}

impl Feature {
    fn of_type(ty: &Type) -> Self {
        Self::Type(format!("{ty:?}"))
    }

    fn of_field(field: &Field) -> Self {
        Self::Field { key: field.wire.clone(), ty: format!("{:?}", field.ty.ty) }
    }
}

/// The positions of variants, by a feature that a later variant needs in order to be read as them.
/// With this index, not all pairs of variants are compared.
type Index = HashMap<Feature, Vec<usize>>;

/// Warns of each variant all of whose values an earlier one accepts. serde takes the first that fits.
pub(super) fn check(service: &Service, item: &Enum, diagnostics: &mut Vec<Diagnostic>) {
    let mut earlier = Index::new();
    for (position, variant) in item.variants.iter().enumerate() {
        let Some(first) = first_accepting(service, item, &earlier, &variant.data) else {
            for need in needs_of(service, &variant.data, &earlier) {
                earlier.entry(need).or_default().push(position);
            }
            continue;
        };
        let first = &item.variants[first];
        let message =
            format!("serde reads every `{}` as the variant `{}`", variant.ident, first.ident);
        let warning = Diagnostic::warning(message, variant.span, "never read").unless_meant();
        diagnostics.push(warning.with_secondary(first.span, "tried first").with_help(
            "an untagged variant is told by its JSON alone: give the variants a tag, or put the \
             more specific one first",
        ));
    }
}

/// Returns the position of the first of the `earlier` variants that accepts all values of `data`.
fn first_accepting(service: &Service, item: &Enum, earlier: &Index, data: &Data) -> Option<usize> {
    let accepts = |position: &usize| accepts_all(service, &item.variants[*position].data, data);
    let mut first_by_feature = Vec::new();
    for feature in features_of(service, data) {
        if let Some(candidates) = earlier.get(&feature) {
            first_by_feature.extend(candidates.iter().copied().find(accepts));
        }
    }
    first_by_feature.into_iter().min()
}

/// Lists the features that the values of a variant have.
fn features_of(service: &Service, data: &Data) -> Vec<Feature> {
    let mut features = Vec::new();
    match data {
        Data::None => features.push(Feature::Null),
        Data::Value(value) => {
            features.push(Feature::of_type(&value.ty));
            if is_string(&value.ty, &service.types) {
                features.push(Feature::of_type(&Type::String));
            }
        }
        Data::Fields(_) => {}
    }
    if let Some(fields) = fields_of(service, data) {
        features.push(Feature::Object);
        features.extend(fields.fields.iter().map(Feature::of_field));
    }
    features
}

/// Lists features of which a later variant must have one to be read as this one.
fn needs_of(service: &Service, data: &Data, earlier: &Index) -> Vec<Feature> {
    let mut needs = Vec::new();
    match data {
        Data::None => needs.push(Feature::Null),
        Data::Value(value) => needs.push(Feature::of_type(&value.ty)),
        Data::Fields(_) => {}
    }
    if let Some(fields) = fields_of(service, data).filter(|fields| !fields.closed) {
        // A later variant must have every required field, so one is enough for the index. The
        // rarest one keeps the lists of candidates short.
        let required = fields.fields.iter().filter(|field| field.required).map(Feature::of_field);
        let rarest = required.min_by_key(|field| earlier.get(field).map_or(0, Vec::len));
        needs.push(rarest.unwrap_or(Feature::Object));
    }
    needs
}

/// Whether the variant `first` is known to accept every value of the variant `later`.
fn accepts_all(service: &Service, first: &Data, later: &Data) -> bool {
    match (first, later) {
        (Data::None, Data::None) => true,
        // A custom deserializer may refuse some values.
        (Data::Value(first), _) if first.is_declared => false,
        (Data::Value(first), Data::Value(later)) if first.ty == later.ty => true,
        (Data::Value(first), Data::Value(later)) if first.ty == Type::String => {
            is_string(&later.ty, &service.types)
        }
        _ => match (fields_of(service, first), fields_of(service, later)) {
            (Some(first), Some(later)) => {
                !first.closed
                    && later.fields.iter().all(|field| !field.flatten)
                    && first.fields.iter().all(|field| is_satisfied(field, later))
            }
            _ => false,
        },
    }
}

/// Returns the fields of a struct variant, or of the struct in a newtype variant if they are known.
fn fields_of<'a>(service: &'a Service, data: &'a Data) -> Option<&'a Fields> {
    match data {
        Data::Fields(fields) => Some(fields),
        Data::Value(TypeRef { ty: Type::Named(id), .. }) => match service.type_def(*id) {
            def if def.is_opaque => None,
            def if let TypeKind::Struct(fields) = &def.kind => Some(fields),
            _ => None,
        },
        _ => None,
    }
}

/// Whether every object with the fields `sent` has a value for `field`, or needs none.
fn is_satisfied(field: &Field, sent: &Fields) -> bool {
    if field.flatten || field.ty.is_declared || !field.aliases.is_empty() {
        return false;
    }
    match sent.fields.iter().find(|other| other.wire == field.wire) {
        Some(other) => other.ty.ty == field.ty.ty && (other.always_written || !field.required),
        None => !field.required,
    }
}
