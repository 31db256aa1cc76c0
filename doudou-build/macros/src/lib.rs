//! The macros of `svc.rs`. The build script generates the service's code. `#[service]` only makes
//! the methods' futures `Send` and reports errors, and the derives other than `Settings` mostly
//! declare attributes.
//!
//! Use them through `doudou_rt`, which re-exports them.
//!
//! ```
//! # use doudou_macros::service;
//! #[service]
//! pub trait Greeter {
//!     #[get("/greetings/{name}")]
//!     async fn greet(&self, name: String) -> Result<String, std::fmt::Error>;
//! }
//!
//! struct App;
//!
//! impl Greeter for App {
//!     async fn greet(&self, name: String) -> Result<String, std::fmt::Error> {
//!         Ok(format!("Hello, {name}!"))
//!     }
//! }
//!
//! // This compiles for every implementation, because the macro added `Send`.
//! fn greet_ada(greeter: &impl Greeter) -> impl Future + Send {
//!     greeter.greet("Ada".to_owned())
//! }
//! drop(greet_ada(&App));
//! ```

mod jobs;
mod mentions;
mod package;
mod problem;
mod settings;

use std::path::Path;

use doudou_build::syntax::{
    Finding, Inclusion, Lints, check, inclusion, is_job_attribute, strip_attributes, take,
};
use proc_macro::TokenStream;
use quote::{ToTokens, quote};
use syn::parse::{ParseStream, Parser};
use syn::{Item, LitStr, TraitItem, TraitItemFn, parse_quote};

/// Declares a service.
///
/// Each `async fn` of the trait becomes a function that returns `impl Future + Send`, and the trait
/// gets the supertraits `Send + Sync + 'static`, so that a server can run requests concurrently.
/// Nothing is boxed. Implementations write plain `async fn`.
///
/// Errors in the trait are reported at their source location.
///
/// # Examples
///
/// Attributes decide who reaches a method, and by which protocol:
///
/// ```
/// # use doudou_macros::service;
/// # type Result<T> = std::io::Result<T>;
/// #[service]
/// pub trait Stock {
///     /// Is public at the workspace's address, and a tool for assistants.
///     #[expose]
///     #[tool]
///     async fn get_price(&self, book: u64) -> Result<u64>;
///
///     /// Answers only the service `orders`, and has no gRPC method.
///     #[callers("orders")]
///     #[grpc(skip)]
///     async fn get_cost(&self, book: u64) -> Result<u64>;
/// }
/// ```
///
/// # The work limit of decoding
///
/// serde tries the variants of an untagged enum in order. If two variants read the same nested
/// value, each level doubles the work. Flattened fields can behave the same way. A work limit
/// therefore applies to every type that recurses through an untagged enum or a flattened field, or
/// nests four of them. Before such a type is decoded, an extra pass over the JSON computes the
/// worst case, in which every variant is tried. Other types skip this pass.
///
/// | Counted | Budget |
/// |---|---|
/// | Values visited or copied | 1,024 per byte for the first 4 KiB, then 16 per byte |
/// | Copied values in memory at once | 1,048,576, plus 2 per byte |
/// | Values in the result | 1,024, plus 2 per byte |
///
/// A long string counts as several values. If the variants have different keys or JSON types, a
/// small tree can use all 127 levels; it is rejected only if it is both large and deep.
///
/// | JSON over budget in | Result |
/// |---|---|
/// | a request body or part | 400 |
/// | a response | `ClientError::Decode` |
/// | an event | `StreamError::Decode` |
/// | a field or the body of an error | `ClientError::Problem` instead of the typed error |
///
/// # Paths that overlap
///
/// If several paths match, the first segment in which they differ decides, in this order:
///
/// - a literal segment
/// - a segment with text and parameters; more text first
/// - a parameter
/// - a rest parameter; the segments after it are then compared from the right
///
/// The HTTP method is chosen after the path. Two kinds of ambiguous paths are build errors: a tie
/// between segments with text (`/a{x}` and `/{x}b`), and paths that differ only in a `*`.
///
/// # A body as a form
///
/// - `age=7`: a number or a string, as the field's type says. A number if it can be both; a string
///   in a `serde_json::Value`.
/// - `tags=a&tags=b`, `tags[]=a`, `tags[0]=a`: a list. A required list that is absent is empty.
/// - `owner[name]=Ada`, `owner.name=Ada`, `owner={"name":"Ada"}`: an object.
/// - `age=`: nothing, unless the field can be an empty string.
/// - A part with a JSON content type: that JSON value, which may be `null`.
///
/// # Response headers
///
/// A list is sent as one header line per item. The client also splits lines at commas outside of
/// quotes and angle brackets, so an item with such a comma is a 500. `set-cookie`,
/// `www-authenticate` and `proxy-authenticate` are never split.
///
/// # Names
///
/// Names may be raw identifiers or non-ASCII, except that header and cookie names must be ASCII.
/// OpenAPI restricts schema keys, so the type `用户` gets the key `U7528U6237` and keeps its name as
/// the title.
///
/// # Attributes for one direction
///
/// The generated client uses the same types as the server, in the opposite direction. That limits
/// attributes that apply to one direction:
///
/// - `skip_serializing`: only in responses, on an `Option` or with `default`. With
///   `.client(false)`: anywhere; documented as `writeOnly`.
/// - `skip_deserializing`: only in requests. With `.client(false)`: anywhere; documented as
///   `readOnly`.
/// - `serialize_with` alone: only if it keeps the JSON type; a warning for dates, times and your
///   own types. With `.client(false)`: also with any format in responses.
/// - `deserialize_with` alone: the same. With `.client(false)`: also with any format in requests.
///
/// # Decoding requests
///
/// The server reads JSON as the document describes it, also where serde alone would not:
///
/// - An array for a struct, a number for a tag, `{"A": null}` for `"A"`: 400.
/// - A number outside its type's range; `NaN` or `inf` as a parameter: 400.
/// - A missing field: 400, whose `pointer` names the field.
/// - `1.0` or `1e3` for an integer: accepted below 2^53; a larger one might be rounded and gets a
///   400.
/// - A UTF-8 byte order mark: ignored.
///
/// This takes one more pass over a body whose type has `tag`, `untagged`, `flatten`, a `Duration`,
/// `nullable = false` or `required`. Other types skip it. These differences remain:
///
/// - Dates, times, URLs, decimals and declared wire types accept whatever their deserializer
///   accepts.
/// - A flattened `Option` whose fields are invalid is `None`.
/// - In an untagged enum, serde reads a valid array as an earlier struct variant if its items fit
///   the fields. Put list variants first.
/// - A part with `Content-Transfer-Encoding: base64` or `quoted-printable` is decoded, and its
///   limit applies to the decoded bytes. Invalid data or an unknown encoding is a 400.
/// - An `Upload` needs no file name (RFC 7578). After `curl -F file=a.png` without `@`, its content
///   is that text and its `file_name()` is `None`.
///
/// # Unsupported types
///
/// Each of these is a build error with a suggested fix:
///
/// - plain tuples, variants with several unnamed fields, unit structs, references, lifetimes, const
///   generics, and generics that contain themselves with ever larger arguments
/// - types more than 256 levels deep once their aliases are expanded
/// - recursive types without a finite value; newtypes and untagged enums that directly contain
///   themselves
/// - parameters and results without the `Serialize` or `Deserialize` that the server or client
///   needs
/// - set items and map keys without `Hash` or `Ord`
/// - a manual `Serialize` or `Deserialize` in the type's module, unless `#[schema]` or build.rs
///   gives the schema
/// - `Upload`, `Download`, `EventStream`, `bytes::Bytes` and result structs and enums inside JSON
///   types
/// - names that differ between serializing and deserializing; variants skipped in one direction
/// - `skip_serializing_if` on a required field
/// - `flatten` on anything but a struct, an `Option` of one, a tagged enum, or one final map with
///   `String` keys; `flatten` combined with `deny_unknown_fields`
/// - two fields or tags with the same name in one object
/// - an internal tag on a variant whose value isn't an object or `()`; `untagged` or `with` on a
///   variant; `other` in an enum that has data but no tag
/// - 128-bit integers and maps with numeric keys inside untagged enums, internally tagged enums or
///   flattened fields, where serde can't read them
/// - rules of fields that would never run: in a type that doesn't derive `Validate`, or behind a
///   field without `dive`
///
/// # Warnings
///
/// These declarations are mistakes too, but the server can run with them, so the build only warns:
///
/// - a field or header that only the generated client can't handle; `.client(false)` removes the
///   warning
/// - `#[serde_as]` without `#[schema]`, `#[serde_with::apply]`, a derive such as
///   `SerializeDisplay`, and serde's traits implemented in another module. The document then shows
///   the Rust type, which may not be what is sent
/// - `:id`, `<id>`, `[id]` or `*rest` in a path, which is literal text; HEAD with a JSON result;
///   non-ASCII header and cookie names
/// - `with` or a one-way `skip` on the field of an error, and attributes that have no effect there
/// - a key that a flattened or nested enum repeats
/// - rules that can't hold or don't run: `min` above `max`, an invalid pattern on a parameter, a
///   rule on the keys of a map, and a rule on a whole type that lacks `dive`
/// - `serde_json::Number` as a text parameter, and an invalid `ExternType`
///
/// The comment `// doudou: keep` above a line silences its warning. The build also warns of these:
///
/// - a table's secret field, such as `password_hash`, in a response (*)
/// - a table with a hidden column in a request (*)
/// - an attribute of a method that admits a caller which the trait refuses (*)
/// - a method that takes API keys without `#[scopes]`, beside one that has them
/// - `#[annotation(roles = …)]`, which guards nothing
/// - a flattened `Option` in a request
/// - a `#[from]` variant that hides the status of a nested error
///
/// Those with (*) are errors with doudou's edition. So is a method that states no access, if another
/// method of its trait has `#[security]` or `#[callers]`.
#[proc_macro_attribute]
pub fn service(arguments: TokenStream, item: TokenStream) -> TokenStream {
    let mut item = match syn::parse::<Item>(item) {
        Ok(Item::Trait(item)) => item,
        Ok(other) => {
            let message = "`#[service]` got an item that isn't a trait\n\
                           help: remove it here; it belongs on the trait only, above any macro that rewrites that";
            let error = syn::Error::new_spanned(&other, message);
            let error = error.to_compile_error();
            return quote!(#error #other).into();
        }
        // rustc has already reported this. Repeating it stops the build before code that uses the
        // trait causes follow-up errors.
        Err(error) => return error.to_compile_error().into(),
    };
    let mut errors: Vec<_> = check(&item).into_iter().map(error).collect();
    if let Some(out_dir) = std::env::var_os("OUT_DIR") {
        let found = take(Path::new(&out_dir), &item);
        errors.extend(
            found
                .iter()
                .map(|(tokens, text)| syn::Error::new_spanned(tokens, text).to_compile_error()),
        );
    }
    if !arguments.is_empty() {
        let arguments = proc_macro2::TokenStream::from(arguments);
        let message = "`#[service]` takes no arguments\n\
                       help: write a prefix in each route, or set `GDD_ROUTE_ROOT_PATH`; other options are in build.rs";
        errors.push(syn::Error::new_spanned(arguments, message).to_compile_error());
    }
    let mentions = [mentions::error_format(&item), mentions::constants(&item)];
    strip_attributes(&mut item);
    explain_missing_impl(&mut item);
    make_shareable(&mut item);
    quote!(#(#errors)* #item #(#mentions)*).into()
}

/// Adds advice to rustc's error for a type that lacks the trait, unless the trait has its own.
fn explain_missing_impl(item: &mut syn::ItemTrait) {
    let is_own =
        |path: &syn::Path| path.segments.first().is_some_and(|first| first.ident == "diagnostic");
    if !item.attrs.iter().any(|attribute| is_own(attribute.path())) {
        let server = format!("{}Server", syn::ext::IdentExt::unraw(&item.ident));
        let note = format!(
            "if the implementation is in an `Arc`, call `{server}::from` instead of `{server}::new`"
        );
        item.attrs.push(parse_quote!(#[diagnostic::on_unimplemented(note = #note)]));
    }
}

/// Declares jobs: methods that are stored in the database and run later.
///
/// For a trait `Chores` it generates `ChoresJobs`, whose functions make the jobs, and `ChoresWorker`,
/// which runs them. A parameter of type `Db` is a transaction that commits together with the job's
/// completion, and one of type `Attempt` describes the attempt. All others are stored as JSON.
///
/// | attribute | options |
/// |---|---|
/// | `#[jobs]` | `name`: replaces the package's name in the stored names of the jobs |
/// | `#[job]` | `attempts = 25`, `backoff = "1s"`, `timeout = "5m"`, `concurrency = 10`, `per_key = 1`, `keep`, `on_failure`, `name` |
/// | `#[schedule("0 3 * * *")]` | `zone = "UTC"`, `missed = "all"` or `"last"` |
///
/// The module `doudou_rt::jobs` has an example.
#[proc_macro_attribute]
pub fn jobs(arguments: TokenStream, item: TokenStream) -> TokenStream {
    let mut item = match syn::parse::<Item>(item) {
        Ok(Item::Trait(item)) => item,
        Ok(other) => {
            let error = syn::Error::new_spanned(&other, "`#[jobs]` belongs on a trait");
            let error = error.to_compile_error();
            return quote!(#error #other).into();
        }
        Err(error) => return error.to_compile_error().into(),
    };
    let generated = jobs::generate(arguments.into(), &item);
    for item in &mut item.items {
        if let TraitItem::Fn(function) = item {
            function.attrs.retain(|attribute| !is_job_attribute(attribute));
        }
    }
    make_shareable(&mut item);
    quote!(#item #generated).into()
}

/// Lets several threads call the methods of a trait, and move their futures.
fn make_shareable(item: &mut syn::ItemTrait) {
    item.supertraits.push(parse_quote!(::core::marker::Send));
    item.supertraits.push(parse_quote!(::core::marker::Sync));
    item.supertraits.push(parse_quote!('static));
    for item in &mut item.items {
        if let TraitItem::Fn(function) = item {
            make_send(function);
        }
    }
}

/// Implements `include_service!`. The input is the name as a string, then the module's header.
#[doc(hidden)]
#[proc_macro]
pub fn include_generated(input: TokenStream) -> TokenStream {
    let parser = |input: ParseStream<'_>| Ok((input.parse()?, input.parse()?));
    let (name, header): (LitStr, proc_macro2::TokenStream) = match parser.parse(input) {
        Ok(parsed) => parsed,
        Err(error) => return error.to_compile_error().into(),
    };
    let out_dir = std::env::var_os("OUT_DIR");
    let Inclusion { file, lints } =
        match inclusion(out_dir.as_deref().map(Path::new), &name.value()) {
            Ok(inclusion) => inclusion,
            Err(message) => {
                let error = syn::Error::new(name.span(), message).to_compile_error();
                return quote!(#header { #error }).into();
            }
        };
    let allow = package::allow(Lints::GENERATED, name.span(), &lints);
    let base = file.is_relative().then(|| quote!(::core::env!("OUT_DIR"), "/",));
    let file = file.to_string_lossy();
    quote! {
        #allow #header {
            ::core::include!(::core::concat!(#base #file));
        }
    }
    .into()
}

/// Allows lints in the module of `include_tables!`.
#[doc(hidden)]
#[proc_macro]
pub fn allow_generated(module: TokenStream) -> TokenStream {
    let module: Vec<_> = proc_macro2::TokenStream::from(module).into_iter().collect();
    let name = module.iter().nth_back(1);
    let allow = name.map(|name| package::allow(Lints::GENERATED, name.span(), &[]));
    quote!(#allow #(#module)*).into()
}

/// Rewrites `async fn f(&self) -> T` to `fn f(&self) -> impl Future<Output = T> + Send`.
fn make_send(function: &mut TraitItemFn) {
    if function.sig.asyncness.take().is_none() {
        return;
    }
    let output = match &function.sig.output {
        syn::ReturnType::Default => quote!(()),
        syn::ReturnType::Type(_, ty) => ty.to_token_stream(),
    };
    function.sig.output =
        parse_quote!(-> impl ::core::future::Future<Output = #output> + ::core::marker::Send);
    if let Some(body) = &function.default {
        function.default = Some(parse_quote!({ async move #body }));
    }
}

fn error(finding: Finding) -> proc_macro2::TokenStream {
    let Finding { tokens, mut message, label, help, .. } = finding;
    if !label.is_empty() {
        message.push_str(&format!(": {label}"));
    }
    if let Some(help) = help {
        message.push_str(&format!("\nhelp: {help}"));
    }
    syn::Error::new_spanned(tokens, message).to_compile_error()
}

/// Allows `#[status]`, `#[header]`, `#[body]` and `#[from_problem]` in an error enum.
///
/// `#[from_any]` on a variant's `doudou_rt::Error` lets `?` convert every error to that variant.
///
/// The build script implements `ProblemType` for the enum.
#[proc_macro_derive(Problem, attributes(status, header, body, from_problem, from_any))]
pub fn problem(item: TokenStream) -> TokenStream {
    syn::parse(item).map(|item| problem::derive(&item).into()).unwrap_or_default()
}

/// Allows `#[schema]`, `#[example]`, `#[header]`, `#[body]` and `#[status]` in a request or response
/// type. Implements no trait.
///
/// The build script reads these attributes.
#[proc_macro_derive(Schema, attributes(schema, example, header, body, status))]
pub fn schema(item: TokenStream) -> TokenStream {
    syn::parse(item).map(|item| mentions::wire_types(&item).into()).unwrap_or_default()
}

/// Implements `doudou_rt::Settings` for a struct. A field may have a `#[default(…)]`.
#[proc_macro_derive(Settings, attributes(default))]
pub fn settings(item: TokenStream) -> TokenStream {
    let derived = syn::parse(item).and_then(|item| settings::derive(&item));
    derived.unwrap_or_else(|error| error.to_compile_error()).into()
}

/// Allows `#[dd(…)]` on a table's struct and its fields. Generates no code.
///
/// `doudou-ddl` keeps the struct and the table equal.
///
/// `docs/reference/tables.md` in the repository lists the attributes and types. The rules for rarer
/// cases follow.
///
/// # Names that are taken
///
/// On MySQL and MariaDB, the name of a foreign key must be unique in the database. If its default
/// name is taken, a new key gets its own table's name after `fk_`. Unique, plain, full-text and
/// spatial indexes choose their names in this order. The later ones get their kind, as in
/// `title_fulltext_idx`.
///
/// A name that is still taken, or longer than 64 characters, ends in a hash. An existing foreign
/// key keeps its name, so the name can depend on the history of the database: state `name = "…"` if
/// your code matches on it. Adding an index that chooses earlier recreates the other one under its
/// new name. The keys of tables that can't be read are not seen, so a collision with one fails only
/// when its statement runs.
///
/// The same structs can be installed under several prefixes in one database. If another
/// installation has a stated name already, the new one gets its own. `name = "owner"` on
/// `south_book` becomes:
///
/// - `owner_` and a hash of the table's name, for foreign keys on MySQL and MariaDB, and for checks
///   on MySQL
/// - `south_book_owner`, for indexes and exclusions on PostgreSQL
///
/// `sync --reverse` with a prefix leaves out the names that belong to one installation:
/// `north_book_ibfk_1`, `north_book_chk_1`, the names of sequences, and the `type_name` of an enum
/// `north_mood`. The existing objects keep them. All installations share an enum type that has a
/// `type_name`.
///
/// # Collations on MySQL and MariaDB
///
/// Without `collation`, the database's default decides the collation of a new text column:
///
/// - `utf8mb4_general_ci` or `utf8mb4_unicode_ci`, under which all emoji are equal:
///   `utf8mb4_unicode_520_ci`, unless existing columns have the default.
/// - Any other utf8mb4 collation: that default.
/// - A `_ci` collation of latin1, utf8mb3 or another incomplete charset: the general utf8mb4
///   collation of most columns, or else the server's default, with `unicode_520_ci` in place of
///   `general_ci`.
/// - A `_bin` or `_cs` collation of such a charset: `utf8mb4_bin`.
///
/// The exception in the first case keeps joins working, because servers refuse to compare two
/// case-insensitive collations. A new primary or unique key on such a column gets a warning that
/// names the cure, `#[dd(collation = "utf8mb4_unicode_520_ci")]`.
///
/// - Existing columns keep the database's default or a collation from this list.
/// - A new column of a foreign key or of a full-text index takes the collation of the other columns
///   in it.
/// - utf8mb4 needs four bytes per character, so an index on `varchar(255)` doesn't fit a MyISAM or
///   `COMPACT` table. State a charset or a `prefix`.
///
/// # MySQL's structs on PostgreSQL
///
/// - `tinyint`, `mediumint`, `int(11)`, `unsigned`, `year`, `double`, `datetime(n)`, `tinytext` to
///   `longtext`, `blob`, `binary(n)`, `varbinary(n)`: the type that holds the same values.
/// - `timestamp` on a `DateTime<Utc>`, `time` on a `TimeDelta`: `timestamptz`, `interval`.
/// - `enum('…')`: the enum type `<table>_<column>_enum`.
/// - Backticks, `uuid()`, `ifnull`, `curdate()`, `0` and `1` for a boolean: translated.
/// - A `_bin` collation: `"C"`.
/// - Another collation of MySQL: none, so upper and lower case differ; use `type = "citext"` to
///   ignore case.
/// - `generated` without `stored`: stored before version 18, if an index or a foreign key uses the
///   column, and if it uses an enum or another custom type or function.
/// - A `unique` index with a prefix: an index on that prefix.
/// - `engine`, `charset`, `row_format`, `zerofill`, MySQL's `options` and `partition_by`, spatial
///   indexes, the prefix of other indexes: no effect; the plan lists them as kept.
/// - `invisible` columns, `srid`, other clauses in `extra`: refused.
///
/// # SQL on SQLite
///
/// SQLite runs the structs of both servers, so it must choose where their dialects differ:
///
/// - `a || b`: it joins texts. Between conditions, it is `OR`.
/// - `"name"`: a column, if the table has one of that name. In a comparison such as
///   `kind = "email"`, it is a text, with a warning.
/// - `length(a)`: bytes, with a warning. `char_length` and `octet_length` mean the same everywhere.
/// - `a / 2` on integers: it keeps the fraction, with a warning. `a / 2.0` does so everywhere.
/// - `LIKE`: it ignores the case of ASCII letters, with a warning. `lower(a) LIKE 'x%'` does so
///   everywhere.
/// - A backslash, `%` on fractions, an optional column in `greatest`, `least` or `concat`: a
///   warning names a portable spelling.
#[proc_macro_derive(Table, attributes(dd, sqlx))]
pub fn table(_: TokenStream) -> TokenStream {
    TokenStream::new()
}

/// Allows `#[sqlx(…)]` on an enum or newtype that a column holds, without a dependency on sqlx.
///
/// It also allows `#[dd(rename_from = "…")]` on a variant.
/// It generates nothing: `doudou_ddl::compile` implements the trait.
#[proc_macro_derive(Value, attributes(dd, sqlx))]
pub fn value(_: TokenStream) -> TokenStream {
    TokenStream::new()
}
