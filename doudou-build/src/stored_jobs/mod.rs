//! Describes the jobs and topics of a package, so that `doudou diff` can compare two versions.
//!
//! A stored job or event is a request from an older version, so each job and topic becomes an OpenAPI document with one
//! operation, and the rules for requests apply.
//!
//! Nothing else reads the types of a job. It needs no schema to run, so `#[jobs]` is a plain macro.

mod topics;

use quote::{ToTokens, format_ident};
use serde_json::{Map, Value, json};
use syn::{Item, ItemTrait, Meta, parse_quote};

use crate::diagnostics::Severity;
use crate::emit::{self, OpenApiVersion};
use crate::model::{Type, ident_text};
use crate::parse::job_syntax::{Declared, JobParam, jobs_name, read_jobs};
use crate::parse::modules::{ModuleId, Modules};
use crate::parse::{self, Options, cfg};
use crate::{Builder, cargo};

/// A method of a `#[jobs]` trait, or a topic.
#[derive(Debug)]
pub struct StoredJob {
    /// The stored name, with that of the package.
    pub kind: String,
    /// The file, line and column of the method.
    pub location: String,
    /// Whether it has a schedule.
    pub is_scheduled: bool,
    /// Whether it is a topic. Its argument is the `event`.
    pub is_topic: bool,
    /// An OpenAPI document whose only request body is the stored payload.
    pub document: String,
    /// The names and types of the arguments that have no schema, and so are missing in the document.
    /// A topic whose name is computed also has `name`, with that expression.
    pub opaque: Vec<(String, String)>,
}

/// Returns the jobs in a crate. `package` is the default first part of their names.
pub(crate) fn read(mut modules: Modules, package: &str, builder: &Builder) -> Vec<StoredJob> {
    modules.load_all();
    let mut found = Vec::new();
    for module in modules.ids() {
        for item in modules.items(module).to_vec() {
            for stored in jobs_in(&item, package) {
                let described;
                (modules, described) = describe(modules, module, stored, &builder.settings.options);
                found.push(described);
            }
        }
    }
    for topic in topics::find(&mut modules) {
        let mut described;
        (modules, described) =
            describe(modules, topic.module, topic.stored(), &builder.settings.options);
        if topic.is_computed {
            described.opaque.push(("name".to_owned(), described.kind.clone()));
        }
        found.push(described);
    }
    found
}

/// A job or a topic as it is written.
struct Stored<'a> {
    kind: String,
    ident: &'a syn::Ident,
    arguments: Vec<(String, &'a syn::Type)>,
    is_scheduled: bool,
    is_topic: bool,
}

fn jobs_in<'a>(item: &'a Item, package: &str) -> Vec<Stored<'a>> {
    let Item::Trait(item) = item else { return Vec::new() };
    let Some(first) = first_part(item, package) else { return Vec::new() };
    let jobs = read_jobs(item).0.into_iter().filter(|job| cfg::hold(&job.function.0.attrs));
    let stored = jobs.map(|job| {
        let arguments = job.params.iter().filter_map(|param| match param {
            JobParam::Argument(name, Declared(ty)) => Some((ident_text(name), *ty)),
            _ => None,
        });
        Stored {
            kind: format!("{first}.{}", job.name),
            ident: &job.function.0.sig.ident,
            arguments: arguments.collect(),
            is_scheduled: job.schedule.is_some(),
            is_topic: false,
        }
    });
    stored.collect()
}

/// Returns the first part of the names of a trait's jobs, if it has `#[jobs]`.
fn first_part(item: &ItemTrait, package: &str) -> Option<String> {
    let is_jobs = |attribute: &&syn::Attribute| {
        attribute.path().segments.last().is_some_and(|segment| segment.ident == "jobs")
    };
    let given = match &item.attrs.iter().find(is_jobs)?.meta {
        Meta::List(list) => jobs_name(list.tokens.clone()).ok().flatten(),
        _ => None,
    };
    Some(given.unwrap_or_else(|| package.to_owned()))
}

fn describe(
    modules: Modules,
    module: ModuleId,
    Stored { kind, ident, arguments, is_scheduled, is_topic }: Stored<'_>,
    options: &Options,
) -> (Modules, StoredJob) {
    // As the values of a map, all types are plain JSON.
    let methods = arguments.iter().enumerate().map(|(at, (_, ty))| -> syn::TraitItemFn {
        let name = format_ident!("argument_{at}");
        let path = format!("/{at}");
        parse_quote! {
            #[post(#path)]
            async fn #name(&self, #[body] value: ::std::collections::BTreeMap<::std::string::String, #ty>) -> Result<()>;
        }
    });
    let item = parse_quote!(pub trait Arguments { #(#methods)* });
    let (mut modules, service) =
        parse::parse_trait(modules, module, &item, cargo::package(None), options);
    let has_errors =
        modules.diagnostics.drain(..).any(|diagnostic| diagnostic.severity == Severity::Error);
    let document = emit::document(&service, OpenApiVersion::default());
    let mut document: Value = serde_json::from_str(&document).unwrap_or_default();

    let mut properties = Map::new();
    let mut required = Vec::new();
    let mut opaque = Vec::new();
    for (at, (name, ty)) in arguments.into_iter().enumerate() {
        let method = service.methods.iter().find(|method| method.name == format!("argument_{at}"));
        let value = method.and_then(|method| method.params.first()).map(|param| &param.ty.ty);
        let is_optional = match (value, ty) {
            (Some(Type::Map(_, value)), _) => matches!(**value, Type::Option(_)),
            (_, syn::Type::Path(ty)) => {
                ty.path.segments.last().is_some_and(|segment| segment.ident == "Option")
            }
            _ => false,
        };
        required.extend((!is_optional).then(|| name.clone()));
        let pointer = format!(
            "/paths/~1{at}/post/requestBody/content/application~1json/schema/additionalProperties"
        );
        let schema = document.pointer(&pointer).cloned();
        // A part of a type may be missing from its schema.
        if schema.is_none()
            || has_errors && schema.iter().any(|schema| schema.to_string().contains("$ref"))
        {
            opaque.push((name.clone(), ty.to_token_stream().to_string().replace(' ', "")));
        }
        properties.insert(name, schema.unwrap_or_else(|| json!({})));
    }
    let schema = json!({ "type": "object", "properties": properties, "required": required });
    document["paths"] = json!({ "/": { "post": {
        "operationId": kind,
        "requestBody": { "required": true, "content": { "application/json": { "schema": schema } } },
        "responses": { "204": { "description": "" } },
    } } });
    let span = modules.span(module, ident.span());
    let (line, column) = modules.sources.position(span);
    let location = format!("{}:{line}:{column}", modules.sources.name(span.file));
    let document = document.to_string();
    (modules, StoredJob { kind, location, is_scheduled, is_topic, document, opaque })
}
