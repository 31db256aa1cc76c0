//! Keeps the values of a union intact where its variants overlap.
//!
//! One variant holds the value, although it may also be valid for another one. Each struct that could
//! then drop a documented property gets the field `extra`, at any depth.

use std::collections::BTreeSet;

use super::model::{ANY, Api, Base, Definition, Field, Kind, Place, STRING, Target, Type, Variant};

/// One of the JSON forms that a type reads.
#[derive(Clone)]
enum Form {
    Any,
    /// A JSON type, with its values if they are listed.
    Scalar(&'static str, Option<BTreeSet<String>>),
    List(Type),
    Map(Type),
    Object(Object),
}

/// A struct, or a variant of a tagged enum.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Object {
    id: usize,
    variant: usize,
    tag: Option<Tag>,
}

/// The property that selects a variant of a tagged enum.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Tag {
    name: String,
    value: String,
}

/// A field or the tag of an [`Object`].
struct Property {
    forms: Vec<Form>,
    is_required: bool,
}

/// A pair of types that was compared. Remembering it ends the recursion through recursive types.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Comparison {
    Objects(Object, Object),
    /// An object and any map.
    ObjectAndMap(Object),
    /// The items of a list or map and another type, as their `Debug` texts. The other type is
    /// `None` if it contains no declared type.
    Items(String, Option<String>),
}

/// Adds `extra` to the structs in untagged enums that could drop a property of another variant.
pub(super) fn keep_values(api: &mut Api) {
    for id in 0..api.types.len() {
        let Kind::Untagged { inclusive } = api.types[id].kind else { continue };
        let variants: Vec<_> = api.types[id].fields().map(|field| field.ty.clone()).collect();
        // A client chooses the variant that keeps the most, which may be a later one.
        let is_client = api.target == Target::Client;
        let mut union = Union {
            types: &mut api.types,
            inclusive,
            may_add_extra: inclusive || !is_client,
            seen: BTreeSet::new(),
            has_added_extra: false,
        };
        for (index, first) in variants.iter().enumerate() {
            for (other_index, other) in variants.iter().enumerate() {
                if other_index > index || is_client && other_index != index {
                    union.cover(first, other);
                }
            }
        }
        if union.has_added_extra {
            let note = "variants overlap: one of them has the value, with the others' properties in `extra`";
            api.notes.add(&api.types[id].origin, note);
        }
    }
}

struct Union<'a> {
    types: &'a mut [Definition],
    /// Whether a value may be valid for several variants.
    inclusive: bool,
    may_add_extra: bool,
    seen: BTreeSet<Comparison>,
    has_added_extra: bool,
}

impl Union<'_> {
    /// Lists the forms that a type reads, including those inside its newtypes and untagged enums.
    fn forms(&self, ty: &Type) -> Vec<Form> {
        let mut forms = Vec::new();
        let mut pending = vec![ty];
        let mut seen = BTreeSet::new();
        while let Some(ty) = pending.pop() {
            let id = match &ty.base {
                Base::Named(id) if seen.insert(*id) => *id,
                base => {
                    forms.extend(unnamed_form(base));
                    continue;
                }
            };
            let Definition { kind, variants, .. } = &self.types[id];
            let values = || Some(variants.iter().map(|variant| variant.wire.clone()).collect());
            match kind {
                Kind::Strings => forms.push(Form::Scalar("string", values())),
                Kind::Numbers => forms.push(Form::Scalar("number", values())),
                Kind::Struct { .. } => {
                    forms.push(Form::Object(Object { id, variant: 0, tag: None }));
                }
                Kind::Tagged(tag) => {
                    for (index, variant) in variants.iter().enumerate() {
                        let tag = Some(Tag { name: tag.clone(), value: variant.wire.clone() });
                        forms.push(Form::Object(match wrapped_type(variant) {
                            Some(wrapped) => Object { id: wrapped, variant: 0, tag },
                            None => Object { id, variant: index, tag },
                        }));
                    }
                }
                Kind::Newtype | Kind::Untagged { .. } => {
                    pending.extend(self.types[id].fields().map(|field| &field.ty));
                }
                _ => forms.push(Form::Any),
            }
        }
        forms
    }

    fn fields(&self, object: &Object) -> &[Field] {
        self.types[object.id].variants.get(object.variant).map_or(&[], |variant| &variant.fields)
    }

    fn field(&self, object: &Object, wire: &str) -> Option<&Field> {
        self.fields(object).iter().find(|field| field.place == Place::Json && field.wire == wire)
    }

    /// Returns the type of the values in `extra`.
    fn extra(&self, object: &Object) -> Option<Type> {
        let field = self.fields(object).iter().find(|field| field.place == Place::Flattened)?;
        let Base::Map(value) = &field.ty.base else { return None };
        Some((**value).clone())
    }

    fn is_closed(&self, object: &Object) -> bool {
        self.types[object.id].kind == Kind::Struct { closed: true }
    }

    fn property(&self, object: &Object, wire: &str) -> Option<Property> {
        let only = |kind, value: String| vec![Form::Scalar(kind, Some([value].into()))];
        if let Some(tag) = &object.tag
            && tag.name == wire
        {
            return Some(Property { forms: only("string", tag.value.clone()), is_required: true });
        }

        let field = self.field(object, wire)?;
        let mut forms = match field.constant {
            Some(constant) => only("boolean", constant.to_string()),
            None => self.forms(&field.ty),
        };
        if field.ty.nullable {
            forms.push(Form::Scalar("null", None));
        }
        Some(Property { forms, is_required: field.required })
    }

    /// Whether `first` may read a value of `other`. Nested objects are assumed to fit.
    fn may_read(&self, first: &Object, other: &Object) -> bool {
        let mut names: Vec<&String> = Vec::new();
        for object in [first, other] {
            names.extend(self.fields(object).iter().map(|field| &field.wire));
            if let Some(tag) = &object.tag {
                names.push(&tag.name);
            }
        }
        names.into_iter().all(|name| self.may_read_property(first, other, name))
    }

    /// Whether `first` may accept the property `name`, or its absence, in a value of `other`.
    fn may_read_property(&self, first: &Object, other: &Object, name: &str) -> bool {
        match (self.property(first, name), self.property(other, name)) {
            (Some(read), Some(sent)) => {
                let may_be_absent = !read.is_required && !sent.is_required;
                let may_be_sent = |form: &Form| sent.forms.iter().any(|sent| meet(form, sent));
                may_be_absent || read.forms.iter().any(may_be_sent)
            }
            // The value would need a property that `other` doesn't declare.
            (Some(read), None) if read.is_required => {
                !self.is_closed(other) && (self.inclusive || self.extra(other).is_some())
            }
            // The value has a property that `first` doesn't declare.
            (None, Some(sent)) if sent.is_required => !self.is_closed(first),
            _ => true,
        }
    }

    /// Makes `first` keep all that it reads of the values of `other`.
    fn cover(&mut self, first: &Type, other: &Type) {
        let others = self.forms(other);
        for own in self.forms(first) {
            for other in &others {
                match (&own, other) {
                    (Form::List(own), Form::List(other)) | (Form::Map(own), Form::Map(other))
                        if self.is_new(own, other) =>
                    {
                        self.cover(own, other);
                    }
                    (Form::List(own) | Form::Map(own), Form::Any) if self.is_new(own, own) => {
                        self.cover(own, &Type::plain(ANY));
                    }
                    (Form::Map(own), Form::Object(other)) => {
                        for field in self.fields(other).to_vec() {
                            if self.is_new(own, &field.ty) {
                                self.cover(own, &field.ty);
                            }
                        }
                    }
                    (Form::Object(own), Form::Object(other)) => self.cover_object(own, other),
                    (Form::Object(own), Form::Map(value)) => self.cover_members(own, value),
                    (Form::Object(own), Form::Any) => self.cover_members(own, &Type::plain(ANY)),
                    _ => {}
                }
            }
        }
    }

    /// Makes an object keep the members of a map.
    fn cover_members(&mut self, first: &Object, value: &Type) {
        if self.seen.insert(Comparison::ObjectAndMap(first.clone())) {
            self.open(first);
            for index in 0..self.fields(first).len() {
                self.cover_field(first, index, value);
            }
        }
    }

    fn cover_object(&mut self, first: &Object, other: &Object) {
        if first == other
            || !self.may_read(first, other)
            || !self.seen.insert(Comparison::Objects(first.clone(), other.clone()))
        {
            return;
        }
        if other.tag.as_ref().is_some_and(|tag| self.property(first, &tag.name).is_none()) {
            self.open(first);
        }
        for field in self.fields(other).to_vec() {
            let is_same =
                |candidate: &Field| candidate.place == field.place && candidate.wire == field.wire;
            match self.fields(first).iter().position(is_same) {
                Some(index) => self.cover_field(first, index, &field.ty),
                None if self.property(first, &field.wire).is_none() => {
                    self.open(first);
                    if let Some(extra) = self.extra(first) {
                        self.cover(&extra, &field.ty);
                    }
                }
                None => {}
            }
        }
    }

    fn cover_field(&mut self, object: &Object, index: usize, other: &Type) {
        let own = self.fields(object)[index].ty.clone();
        self.cover(&own, other);
        let is_list = |form: &Form| matches!(form, Form::List(_));
        if self.forms(other).iter().any(is_list) {
            // serde reads a struct from a list too, unless it has a flattened field.
            for form in self.forms(&own) {
                if let Form::Object(inner) = form {
                    self.open(&inner);
                }
            }
        }
        keep_text(&mut self.types[object.id].variants[object.variant].fields[index].ty, other);
    }

    /// Whether `own` contains a declared type, and is compared with `other` for the first time.
    /// This ends the recursion through lists that contain themselves.
    fn is_new(&mut self, own: &Type, other: &Type) -> bool {
        if own.declared().is_none() {
            return false;
        }
        let other = if other.declared().is_some() { Some(format!("{other:?}")) } else { None };
        self.seen.insert(Comparison::Items(format!("{own:?}"), other))
    }

    /// Gives an object the field `extra`, if it may have one.
    fn open(&mut self, object: &Object) {
        if self.may_add_extra
            && !self.is_closed(object)
            && let Some(variant) = self.types[object.id].variants.get_mut(object.variant)
        {
            self.has_added_extra |= variant.add_extra();
        }
    }
}

/// Returns the declared type in a variant such as `Cat(Cat)`.
fn wrapped_type(variant: &Variant) -> Option<usize> {
    let [field] = &variant.fields[..] else { return None };
    match field.ty.base {
        Base::Named(id) if field.name.is_empty() => Some(id),
        _ => None,
    }
}

/// Replaces a formatted string, which is written in its own spelling, where `other` is any text.
fn keep_text(own: &mut Type, other: &Type) {
    match (&mut own.base, &other.base) {
        (Base::List(own), Base::List(other)) | (Base::Map(own), Base::Map(other)) => {
            keep_text(own, other);
        }
        (Base::Plain(name), Base::Plain(STRING | ANY)) if *name != ANY && name.contains("::") => {
            *name = STRING;
        }
        _ => {}
    }
}

fn unnamed_form(base: &Base) -> Option<Form> {
    Some(match base {
        Base::Plain(ANY) => Form::Any,
        Base::Plain("bool") => Form::Scalar("boolean", None),
        Base::Plain(name) if *name == STRING || name.contains("::") => Form::Scalar("string", None),
        Base::Plain(_) => Form::Scalar("number", None),
        Base::List(item) => Form::List((**item).clone()),
        Base::Map(value) => Form::Map((**value).clone()),
        Base::Events(_) | Base::Named(_) => return None,
    })
}

/// Whether two forms may have a value in common.
fn meet(one: &Form, other: &Form) -> bool {
    match (one, other) {
        (Form::Scalar(kind, Some(values)), Form::Scalar(other, Some(others))) => {
            kind == other && !values.is_disjoint(others)
        }
        (Form::Scalar(kind, _), Form::Scalar(other, _)) => kind == other,
        (Form::Any, _)
        | (_, Form::Any)
        | (Form::List(_) | Form::Object(_), Form::List(_))
        | (Form::Map(_) | Form::Object(_), Form::Map(_) | Form::Object(_)) => true,
        _ => false,
    }
}
