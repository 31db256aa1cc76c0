//! Describes the jobs and topics of a package, so that `doudou diff` can compare two versions.
//!
//! A stored job or event is a request from an older version, so each job and topic becomes an
//! OpenAPI document with one operation, and the rules for requests apply.
//!
//! Nothing else reads the types of a job. It needs no schema to run, so `#[jobs]` is a plain macro.

mod topics;

use quote::{ToTokens, format_ident};
use serde_json::{Map, Value, json};
use syn::{Item, ItemTrait, Meta, parse_quote};

use crate::diagnostics::Severity;
use crate::emit::{self, OpenApiVersion};
use crate::model::{Service, Type, ident_text};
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
    let options = &builder.settings.options;
    let mut jobs = Vec::new();
    for module in modules.ids() {
        for item in modules.items(module).to_vec() {
            for stored in jobs_in(&item, package) {
                let described;
                (modules, described) = describe(modules, module, stored, options);
                jobs.push(described);
            }
        }
    }

    for topic in topics::find(&mut modules) {
        let mut described;
        (modules, described) = describe(modules, topic.module, topic.stored(), options);
        if topic.is_computed {
            described.opaque.push(("name".to_owned(), described.kind.clone()));
        }
        jobs.push(described);
    }
    jobs
}

/// A job or a topic as it is written.
struct Stored<'a> {
    kind: String,
    ident: &'a syn::Ident,
    arguments: Vec<(String, &'a syn::Type)>,
    is_scheduled: bool,
    is_topic: bool,
}

/// Returns the jobs of an item, if it is a trait with `#[jobs]`.
fn jobs_in<'a>(item: &'a Item, package: &str) -> Vec<Stored<'a>> {
    let Item::Trait(item) = item else { return Vec::new() };
    let Some(prefix) = name_prefix(item, package) else { return Vec::new() };
    let (jobs, _errors) = read_jobs(item);

    let mut stored = Vec::new();
    for job in jobs {
        let Declared(function) = job.function;
        if !cfg::hold(&function.attrs) {
            continue;
        }
        let arguments = job.params.iter().filter_map(|param| match param {
            JobParam::Argument(name, Declared(ty)) => Some((ident_text(name), *ty)),
            _ => None,
        });
        stored.push(Stored {
            kind: format!("{prefix}.{}", job.name),
            ident: &function.sig.ident,
            arguments: arguments.collect(),
            is_scheduled: job.schedule.is_some(),
            is_topic: false,
        });
    }
    stored
}

/// Returns the first part of the names of a trait's jobs, if it has `#[jobs]`.
fn name_prefix(item: &ItemTrait, package: &str) -> Option<String> {
    let is_jobs = |attribute: &&syn::Attribute| {
        attribute.path().segments.last().is_some_and(|segment| segment.ident == "jobs")
    };
    let given = match &item.attrs.iter().find(is_jobs)?.meta {
        Meta::List(list) => jobs_name(list.tokens.clone()).ok().flatten(),
        _ => None,
    };
    Some(given.unwrap_or_else(|| package.to_owned()))
}

/// Describes a job or a topic. The parser takes `modules` by value, so they are returned too.
fn describe(
    modules: Modules,
    module: ModuleId,
    Stored { kind, ident, arguments, is_scheduled, is_topic }: Stored<'_>,
    options: &Options,
) -> (Modules, StoredJob) {
    // The schemas of the arguments come from the document of a service that takes them.
    let item = arguments_trait(&arguments);
    let (mut modules, service) =
        parse::parse_trait(modules, module, &item, cargo::package(None), options);
    let has_errors =
        modules.diagnostics.drain(..).any(|diagnostic| diagnostic.severity == Severity::Error);
    let document = emit::document(&service, OpenApiVersion::default());
    let mut document: Value = serde_json::from_str(&document).unwrap_or_default();

    let mut properties = Map::new();
    let mut required = Vec::new();
    let mut opaque = Vec::new();
    for (index, (name, ty)) in arguments.into_iter().enumerate() {
        if !is_optional(&service, index, ty) {
            required.push(name.clone());
        }
        let schema = argument_schema(&document, index).cloned();
        let is_opaque = match &schema {
            // After an error, a part of a referenced type may be missing from its schema.
            Some(schema) => has_errors && schema.to_string().contains("$ref"),
            None => true,
        };
        if is_opaque {
            opaque.push((name.clone(), ty.to_token_stream().to_string().replace(' ', "")));
        }
        properties.insert(name, schema.unwrap_or_else(|| json!({})));
    }

    // Replace the operations with the one that takes the payload. The components stay.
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

/// Returns a service trait with one method for each argument: `argument_0` at `/0`, and so on.
/// The body of each is a map, because as the values of a map, all types are plain JSON.
fn arguments_trait(arguments: &[(String, &syn::Type)]) -> ItemTrait {
    let methods = arguments.iter().enumerate().map(|(index, (_, ty))| -> syn::TraitItemFn {
        let name = format_ident!("argument_{index}");
        let path = format!("/{index}");
        parse_quote! {
            #[post(#path)]
            async fn #name(&self, #[body] value: ::std::collections::BTreeMap<::std::string::String, #ty>) -> Result<()>;
        }
    });
    parse_quote!(pub trait Arguments { #(#methods)* })
}

/// Whether an argument is an `Option`. `service` is the parsed [`arguments_trait`].
fn is_optional(service: &Service, index: usize, written: &syn::Type) -> bool {
    let name = format!("argument_{index}");
    if let Some(method) = service.methods.iter().find(|method| method.name == name)
        && let Some(body) = method.params.first()
        && let Type::Map(_, value) = &body.ty.ty
    {
        return matches!(**value, Type::Option(_));
    }

    // The parser couldn't read the type, so its spelling decides.
    let syn::Type::Path(written) = written else { return false };
    written.path.segments.last().is_some_and(|segment| segment.ident == "Option")
}

/// Returns the schema of an argument in the document of the [`arguments_trait`].
fn argument_schema(document: &Value, index: usize) -> Option<&Value> {
    document.pointer(&format!(
        "/paths/~1{index}/post/requestBody/content/application~1json/schema/additionalProperties"
    ))
}
