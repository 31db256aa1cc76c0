//! Imports an OpenAPI document, for `doudou new --from`, `doudou import` and `doudou client`.
//!
//! `document` loads it, and `habits`, `spring`, `springfox`, `jackson` and `token_header` correct it.
//! `read` translates it to the `model`, `overlap` completes unions, `names` assigns identifiers, and
//! `errors` merges equal error enums.
//! `write` produces the source, and `verify` simplifies what the generator refuses.
//!
//! # Translation
//!
//! - `operationId`: the method's name in snake case. Without one: `get_books_by_id`.
//! - Descriptions: doc comments. Code blocks are marked as text.
//! - Four or more query parameters or form fields: one struct. In a service, files stay parameters,
//!   and so does a form with a comma-separated list.
//! - A request that is JSON or a form with the same fields: one value, which the server reads from
//!   either. Files that only the multipart form has are optional parameters.
//! - A JSON object that is also declared as `text/plain` or `application/octet-stream`: the server
//!   reads JSON under each of these types.
//! - A response that is JSON or an event stream: an enum `…Reply` with a variant for each.
//! - Several success statuses, or headers: an enum or struct `…Reply`.
//! - Error statuses: an enum `…Error`, shared by operations with equal errors. In a service, its
//!   variant `Internal` takes any other error.
//! - The body of a rejection: `#[errors]` for the most common one, and `#[from_problem]` on the
//!   variants with another.
//! - A code, a message and data around most results, in a document of Spring or Go: `#[envelope]`.
//! - `x-envelope`, in a document of doudou: `#[envelope]`, and error enums with its codes.
//! - 422 responses, and no 400: `#[invalid(422)]`.
//! - Bounds, lengths, patterns, `uniqueItems`, `email`, `uri`: garde rules.
//! - `date-time`, `date`, `uuid`, `byte`, `ip`, `ipv4`, `ipv6`: types of chrono, uuid, doudou and
//!   std. A `date-time` keeps its offset.
//! - An optional, nullable property of a request: `Maybe<T>`.
//! - A scalar `default`: applied by the server, except in PATCH bodies and on nullable values.
//!   Others are in the doc comment.
//! - A required `readOnly` or `writeOnly` property: two types: `Book` and `BookInput`.
//! - An array with a type for each position: a tuple struct.
//! - `allOf`: one struct with all properties.
//! - `oneOf`, `anyOf`: an enum, tagged if a string property selects the variant. If a value may fit
//!   several variants, their structs keep the others' properties in a field `extra`.
//! - OAuth 2, OpenID Connect: `#[security(bearer)]`, with `#[scopes]`.
//!
//! # Approximations and omissions
//!
//! `IMPORT.md` names each occurrence. The import also runs the generator on its result. A part that
//! the generator refuses loses its rules, then its type, and is left out last.
//!
//! - A second format of one body, such as XML, or a form with other fields, beside JSON: left out;
//!   JSON is kept.
//! - A body that is only XML, CSV or named events: unparsed text or bytes.
//! - A `WebSocket`, OPTIONS, TRACE, QUERY, callbacks, webhooks, a GET body, a query object with free
//!   keys: left out.
//! - Nested values in a body that is only a urlencoded form: unparsed text; in the style
//!   `deepObject`, a field for each key.
//! - The required fields of an optional form: optional.
//! - A tab-separated list, or separators that OpenAPI 3 lacks in a header or a part: unparsed text.
//! - A rejection whose body can't be made from a message, such as a list or a code from a fixed
//!   set: the runtime's errors have the most common body, or are problem details.
//! - A security scheme that isn't declared: the header parameter with its name, such as
//!   `X-Session-Token` for `sessionToken`; otherwise a bearer token.
//! - OAuth scopes that only some alternatives need: not checked; listed in the doc comment.
//! - Several credentials at once: one is authenticated; other API keys are parameters.
//! - `multipleOf`, `not`, `if`, look-around in patterns, formats such as `duration`: not checked.
//!   Patterns and formats stay in the document.
//! - A tuple whose length varies: a list of a union.
//! - Subtypes that only a `discriminator` names: the parent, with their properties in `extra`.
//! - A remote or missing `$ref`: `serde_json::Value` for a schema; other parts are left out.

mod add;
mod client;
mod client_forms;
mod client_methods;
mod document;
mod envelope;
mod errors;
mod habits;
mod jackson;
mod model;
mod modules;
mod names;
mod overlap;
mod project;
mod read;
mod repeated;
mod report;
mod schemas;
mod selection;
mod spring;
mod springfox;
mod token_header;
mod usage;
mod verify;
mod write;

use std::path::Path;

use doudou_build::Builder;
use serde_json::Value;

use crate::arguments::import::Jackson;
use crate::outcome::{Result, failure};
pub(crate) use add::add;
pub(crate) use client::client;
use envelope::Envelope;
use habits::Author;
use model::{Api, Notes, Target};
use names::Taken;
pub(crate) use project::{Database, Project, project};
use usage::Usage;
use verify::Verified;
use write::mentions;

/// Crates that the code may need, each with the text that shows a use.
const DEPENDENCIES: &[(&str, &str)] = &[
    ("bytes::", r#"bytes = "1""#),
    (
        "chrono::",
        r#"chrono = { version = "0.4", default-features = false, features = ["now", "serde"] }"#,
    ),
    (
        "rust_decimal::",
        r#"rust_decimal = { version = "1", default-features = false, features = ["serde"] }"#,
    ),
    ("serde::", SERDE),
    ("serde_json::", r#"serde_json = "1""#),
    ("serde_repr::", r#"serde_repr = "0.1""#),
    ("thiserror::", r#"thiserror = "2""#),
    ("uuid::", r#"uuid = { version = "1", features = ["serde"] }"#),
];

const SERDE: &str = r#"serde = { version = "1", features = ["derive"] }"#;
const REGEX: &str = r#"regex = "1""#;

const NOT_INFERRED: &str = "`--infer` would correct the types of a Spring service, and take results \
    out of their envelope";

const NOT_OPENED: &str = "`--envelope` would take results out of their envelope";

const LARGER_ENVELOPE: &str = "results keep their envelope as a struct, because `#[envelope]` has only \
    a code without an `enum`, a message and data";

/// The choices of the command line.
struct Options<'a> {
    target: Target,
    /// The tags and ids of the operations to keep. None keep all.
    only: &'a [String],
    jackson: &'a [Jackson],
    /// The header that carries the token of a caller.
    token_header: Option<&'a str>,
    /// Whether to correct Spring's types and to declare an envelope. A client is generated again
    /// and again, and must keep its types unless it asks.
    infers: bool,
    /// Whether to declare the envelope that a document of doudou states. A client must ask for that too.
    opens_envelope: bool,
}

impl<'a> Options<'a> {
    fn for_service(
        only: &'a [String],
        jackson: &'a [Jackson],
        token_header: Option<&'a str>,
    ) -> Self {
        let target = Target::Service;
        Self { target, only, jackson, token_header, infers: true, opens_envelope: true }
    }
}

/// A corrected document, with the notes on its corrections.
struct Loaded {
    document: Value,
    corrections: Notes,
    envelope: Option<Envelope>,
}

/// Loads and corrects a document.
fn load(path: &Path, options: &Options<'_>) -> Result<Loaded> {
    let mut notes = Notes::default();
    let mut document = document::load(path, &mut notes)?;

    // These are detected before `--only` applies, so that each part of an API is treated alike.
    let author = Author::of(&document);
    let mut envelope = read::recognise(&document, author);
    let is_springfox = springfox::has_written(&document);
    if let Some(header) = options.token_header {
        token_header::apply(&mut document, header)?;
    }

    let mut is_spring = author == Author::Spring;
    if !options.infers {
        if is_spring || envelope.is_some() {
            crate::output::note(NOT_INFERRED);
        }
        envelope = None;
        is_spring = false;
    } else if envelope.is_none() && read::has_larger_envelope(&document, author) {
        notes.add("all operations", LARGER_ENVELOPE);
    }
    if let Some(envelope) = &mut envelope
        && options.jackson.contains(&Jackson::NonNull)
    {
        envelope.no_data = Some("absent");
    }
    let stated = read::stated(&document);
    if stated.is_some() && !options.opens_envelope {
        crate::output::note(NOT_OPENED);
    }

    // Only a guessed envelope needs corrections.
    let corrector =
        Corrector { author, is_spring, is_springfox, envelope: envelope.as_ref(), options };
    // Jackson writes a schema differently if any response has it, even one of a later import. So
    // the components come from a corrected copy that still has all operations.
    let mut all_components = None;
    if !options.only.is_empty() && (is_spring || !options.jackson.is_empty()) {
        let mut whole = document.clone();
        corrector.correct(&mut whole, &mut Notes::default())?;
        all_components = whole.get_mut("components").map(Value::take);
    }
    selection::select(&mut document, options.only)?;
    corrector.correct(&mut document, &mut notes)?;
    if let Some(components) = all_components {
        document["components"] = components;
    }

    if options.opens_envelope {
        envelope = stated.or(envelope);
    }
    Ok(Loaded { document, corrections: notes, envelope })
}

/// The corrections that a document gets.
struct Corrector<'a> {
    author: Author,
    /// Whether to correct Spring's habits.
    is_spring: bool,
    is_springfox: bool,
    envelope: Option<&'a Envelope>,
    options: &'a Options<'a>,
}

impl Corrector<'_> {
    fn correct(&self, document: &mut Value, notes: &mut Notes) -> Result<()> {
        let Options { target, jackson, .. } = *self.options;
        habits::correct(document, self.author, target, notes);
        if self.options.token_header.is_some() {
            token_header::note(document, notes);
        }
        if self.is_spring && self.is_springfox {
            springfox::correct(document, target, notes);
        }
        if self.is_spring {
            spring::correct(document, target, notes);
        }
        jackson::apply(document, jackson, self.envelope, self.is_spring, notes)?;
        // A client reads `null` anyway.
        if self.is_spring && target == Target::Service && !jackson.contains(&Jackson::NonNull) {
            spring::write_nulls(document, notes);
        }
        if let Some(envelope) = self.envelope {
            read::allow_null_data(document, &envelope.keys);
        }
        Ok(())
    }
}

/// Translates a document to a trait called `name`. The product is the generated document for a
/// service, and the generated code for a client.
fn import(
    loaded: &Loaded,
    name: &str,
    target: Target,
    builder: Builder,
    taken: &Taken,
) -> Result<(Api, Verified)> {
    let mut api = read::api(loaded, &names::service(name), target);
    overlap::keep_values(&mut api);
    let used = Usage::of(&api).used;
    names::assign(&mut api, &used, taken);
    errors::merge(&mut api, &(&taken.types | &taken.reserved));
    usage::add_boxes(&mut api.types);
    let product = if target == Target::Service { "svc.openapi.json" } else { "svc.rs" };
    let verified = verify::verify(&mut api, builder, product)?;
    if api.methods.is_empty() {
        // Prefer the note on an operation that was left out.
        let reason = api.notes.0.keys().min_by_key(|note| !note.starts_with("operation"));
        let reason = reason.map_or("its `paths` is empty", String::as_str);
        return Err(failure!(
            "the document has no operation to import: {}",
            report::one_line(reason)
        ));
    }
    Ok((api, verified))
}

/// Returns the sorted lines of `[dependencies]`: those given, and those that the code needs.
fn dependencies(code: &Verified, mut lines: Vec<String>) -> String {
    let code = format!("{}{}", code.service, code.types);
    for (pattern, line) in DEPENDENCIES {
        if mentions(&code, pattern) {
            lines.push((*line).to_owned());
        }
    }
    if let Some(features) = garde_features(&code) {
        if features.contains(&"regex") {
            // garde leaves out the Unicode tables of `regex`.
            lines.push(REGEX.to_owned());
        }
        lines.push(format!("garde = {{ version = \"0.23\", features = {features:?} }}"));
    }

    // Of two lines for one crate, the later one stays: its features include those of the given one.
    // The exception is chrono's `clock`, which local times need, and which includes `now`.
    let name = |line: &str| line.split(' ').next().map(str::to_owned);
    lines.reverse();
    lines.sort_by_key(|line| (name(line), !line.contains("\"clock\"")));
    lines.dedup_by_key(|line| name(line));
    lines.join("\n")
}

/// Appends the table that keeps cargo from advising to remove `regex`, if a manifest depends on it.
fn allow_unused_regex(mut dependencies: String) -> String {
    if dependencies.contains(REGEX) {
        dependencies.push_str("\n\n[lints.cargo]\n");
        dependencies.push_str(r#"unused_dependencies = "allow" # garde needs regex's features"#);
    }
    dependencies
}

/// Returns the features of garde that the rules in `code` need, or `None` if it has no rules.
fn garde_features(code: &str) -> Option<Vec<&'static str>> {
    let mut rules = String::new();
    for rest in code.split("#[garde(").skip(1) {
        let arguments = rest.split(")]\n").next().unwrap_or_default();
        if let Some(first_line) = arguments.lines().next() {
            rules.extend([first_line, "\n"]);
        }
    }
    if rules.is_empty() {
        return None;
    }

    let mut features = vec!["derive"];
    for (rule, feature) in [("email", "email"), ("pattern(", "regex"), ("url", "url")] {
        if mentions(&rules, rule) {
            features.push(feature);
        }
    }
    Some(features)
}
