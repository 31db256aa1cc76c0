//! Runs the generator on the written code, and simplifies each part that it refuses.
//!
//! The reader therefore needn't repeat the generator's rules, and the result always passes them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use doudou_build::{Builder, Case, Diagnostics, Error, Severity};

use super::model::{ANY, Api, Base, Field, Kind, Notes, Place, STRING, Type, Variant};
use super::write::{GeneratedFile, Part, Writer};
use crate::files::{self, TextFile};
use crate::outcome::{Result, failure};

/// Code that the generator accepts, and the file that it generates.
pub(super) struct Verified {
    pub(super) service: String,
    pub(super) types: String,
    pub(super) product: String,
}

/// Changes `api` until the generator accepts it. `product` is the name of the file to return.
pub(super) fn verify(api: &mut Api, builder: Builder, product: &str) -> Result<Verified> {
    let scratch = files::temporary()?;
    let root = scratch.path();
    let library = "pub mod svc; pub mod types; pub mod auth { pub struct Principal; }";
    files::write(&root.join("src/lib.rs"), library)?;
    let builder = builder.case(Case::Snake).root(root).out_dir(root);
    loop {
        keep_convertible(api);
        let writer = Writer::new(api);
        let service = writer.service();
        let types = writer.types();
        files::write(&root.join("src/svc.rs"), &service.text)?;
        files::write(&root.join("src/types.rs"), &types.text)?;
        let diagnostics = match builder.try_compile(Path::new("src/svc.rs")) {
            Ok(output) => output.diagnostics,
            Err(Error::Service(diagnostics)) => *diagnostics,
            Err(error) => return Err(failure!("{error}")),
        };

        let mut has_changed = false;
        // Backwards, so that a removal doesn't shift the remaining indices.
        for (part, reason) in refused_parts(api, &diagnostics, &service, &types).into_iter().rev() {
            has_changed |= simplify(api, part, reason);
        }
        if has_changed {
            continue;
        }

        if diagnostics.has_errors() {
            return Err(failure!("the imported code is invalid:\n{diagnostics}")
                .help("this is a bug in doudou; please report it with the document"));
        }
        let product = TextFile::read(&root.join(product))?.text;
        return Ok(Verified { service: service.text, types: types.text, product });
    }
}

/// Returns the parts of the model that the generator refuses, each with its last message.
fn refused_parts<'a>(
    api: &Api,
    diagnostics: &'a Diagnostics,
    service: &GeneratedFile,
    types: &GeneratedFile,
) -> BTreeMap<Part, &'a str> {
    let mut refused = BTreeMap::new();
    for diagnostic in diagnostics.iter() {
        let span = diagnostic.primary.0;
        let source = if diagnostics.locate(span).contains("types.rs:") { types } else { service };
        let start = span.range().start;
        let Some(part) = source.part_at(start) else { continue };

        // A warning counts only in a pattern, such as one that isn't portable, and at a time in a
        // header, where HTTP has a format of its own.
        let is_pattern =
            source.text.get(..start).is_some_and(|before| before.ends_with("pattern("));
        if diagnostic.severity == Severity::Error || is_pattern || is_time_header(api, part) {
            refused.insert(part, diagnostic.message.as_str());
        }
    }
    refused
}

/// Whether a part is a header that holds dates or times.
fn is_time_header(api: &Api, part: Part) -> bool {
    let field = match part {
        Part::Parameter { method, position } => &api.methods[method].parameters[position],
        Part::Field { id, variant, position } => &api.types[id].variants[variant].fields[position],
        _ => return false,
    };
    let item = match &field.ty.base {
        Base::List(item) => &item.base,
        base => base,
    };
    matches!(field.place, Place::Text("header", _))
        && matches!(item, Base::Plain(name) if name.contains("Date"))
}

/// Gives up the conversions from problems to the bodies that can't be filled.
fn keep_convertible(api: &mut Api) {
    let writer = Writer::new(api);
    let mut unfilled = writer.converted();
    unfilled.retain(|id| writer.conversion(*id).is_none());
    if let Some(id) = api.error_format.take_if(|id| unfilled.contains(id)) {
        let note = "the runtime's own errors are problem details; `#[errors(…)]` changes that";
        api.notes.add(&api.types[id].origin, note);
    }

    for (id, ty) in api.types.iter_mut().enumerate() {
        for variant in &mut ty.variants {
            if !variant.from_problem || is_convertible(variant, &unfilled) {
                continue;
            }
            variant.from_problem = false;
            let note = format!(
                "the runtime's own errors lack the body of the response `{}`, which can't be made from a message",
                variant.wire
            );
            for method in api.methods.iter().filter(|method| method.error == Some(id)) {
                api.notes.add(&method.origin, &note);
            }
        }
    }
}

/// Whether an error variant can be made from a problem. `unfilled` are the types that can't.
fn is_convertible(variant: &Variant, unfilled: &BTreeSet<usize>) -> bool {
    let is_required_header = |field: &Field| {
        matches!(field.place, Place::Text(..)) && field.required && !field.ty.is_list()
    };
    let Some(body) = variant.body() else { return false };
    if body.ty.nullable || variant.fields.iter().any(is_required_header) {
        return false;
    }
    match body.ty.base {
        Base::Named(id) => !unfilled.contains(&id),
        _ => body.ty.is(STRING),
    }
}

/// Makes a part simpler by one step, or removes it. Returns whether that was possible.
fn simplify(api: &mut Api, part: Part, reason: &str) -> bool {
    let Api { methods, types, notes, .. } = api;
    match part {
        Part::ErrorFormat => return api.error_format.take().is_some(),
        Part::Method(index) => {
            notes.add(&methods.remove(index).origin, format!("operation left out: {reason}"));
        }
        Part::Parameter { method, position } => {
            let method = &mut methods[method];
            return simplify_field(&mut method.parameters, position, &method.origin, reason, notes);
        }
        Part::Field { id, variant, position } => {
            let ty = &mut types[id];
            return simplify_field(
                &mut ty.variants[variant].fields,
                position,
                &ty.origin,
                reason,
                notes,
            );
        }
        Part::Variant { id, variant } if types[id].kind.is_response() => {
            let status = types[id].variants.remove(variant).wire;
            notes.add(&types[id].origin, format!("response {status} left out: {reason}"));
        }
        Part::Type(id) | Part::Variant { id, .. } => {
            for method in methods {
                if method.error == Some(id) {
                    method.error = None;
                }
            }
            let ty = &mut types[id];
            notes.add(&ty.origin, format!("any JSON value: {reason}"));
            let was_any = ty.kind == Kind::Any;
            ty.kind = Kind::Any;
            ty.variants.clear();
            return !was_any;
        }
    }
    true
}

/// Takes the first of these from a field that it still has: its example, its documented
/// constraints, its default, its rules, its type. Removes the field if it has none of them. Returns
/// whether anything changed.
fn simplify_field(
    fields: &mut Vec<Field>,
    position: usize,
    owner: &str,
    reason: &str,
    notes: &mut Notes,
) -> bool {
    let field = &mut fields[position];
    if field.example.take().is_some() {
        return true;
    }
    if !field.schema.is_empty() {
        field.schema.clear();
        return true;
    }

    let origin =
        if field.wire.is_empty() { owner.to_owned() } else { format!("{owner} > {}", field.wire) };
    let is_json = field.place == Place::Json || field.place == Place::Whole("body".into());
    let is_text = matches!(field.place, Place::Text(..) | Place::QueryField | Place::Part);
    let change = if field.default.take().is_some() {
        "default left out"
    } else if field.ty.has_rules() {
        field.ty.remove_rules();
        "rules left out"
    } else if is_json && !field.ty.is(ANY) {
        field.ty = Type::plain(ANY);
        field.boxed = false;
        "any JSON value"
    } else if is_text && !field.ty.is(STRING) {
        field.ty = Type::plain(STRING);
        "unparsed text"
    } else if field.place == Place::Json && field.name.is_empty() {
        return false;
    } else {
        fields.remove(position);
        // The earlier steps didn't help, so their notes are removed.
        notes.0.retain(|_, origins| {
            origins.remove(&origin);
            !origins.is_empty()
        });
        "left out"
    };
    notes.add(&origin, format!("{change}: {reason}"));
    true
}
