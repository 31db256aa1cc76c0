//! The options of a build script.

use std::path::{Path, PathBuf};

use doudou_text::stack;

use crate::cargo;
use crate::emit::OpenApiVersion;
use crate::error::Error;
use crate::generate::{self, Output, Settings};
use crate::model::identifiers::escape;
use crate::model::{Case, ExternType};
use crate::parse::RouteStyle;

/// Selects what is generated and how. Created by [`configure`](crate::configure).
///
/// The generator depends on neither tokio nor doudou's runtime.
///
/// # Project layouts
///
/// The generator follows `mod` and `use` from the crate root, as rustc does. So the API's types can
/// be anywhere in the crate: in `lib.rs`, in inline modules, or behind `#[path]`, re-exports or
/// glob imports. Editions 2018, 2021 and 2024 are supported, and so are dependencies that are
/// renamed in `Cargo.toml`.
///
/// | Source file | Argument of `compile(…)` | Name in `include_service!` |
/// |---|---|---|
/// | `src/svc.rs` | `"svc.rs"` | `"svc"` |
/// | `src/svc/mod.rs` | `"svc/mod.rs"` | `"svc"` |
/// | `src/api/users.rs` | `"api/users.rs"` | `"api/users"` or `"api_users"`; also `"users"`, if no other service has that file name |
/// | `../api/src/svc.rs` | `"../api/src/svc.rs"` | `"svc"` |
///
/// The generator expands no macros, so `extern_type` must describe a type that a macro declares.
/// The generator warns if an attribute macro is above a type's derives, or a macro implements its
/// serde traits, because that may change the JSON.
///
/// # Types of other crates
///
/// The generator reads the source of path dependencies. Their types and constants work like those
/// of your own crate, including doc comments and validation rules. The `path` may be inherited from
/// `[workspace.dependencies]`, and the dependency may re-export a type from a further path
/// dependency. The generator doesn't read crates from a registry or from git.
///
/// | Situation | What to do |
/// |---|---|
/// | You publish or vendor the service's crate. | Cargo removes every `path` from the packaged manifest, so the generator can no longer read the shared crate. Give the shared types an `extern_type`. |
/// | You commit vendored crates. | In `.gitignore`, write `/target/` with the leading slash, as `doudou new` does. Otherwise git ignores a source folder of the crate `cc`. |
/// | The crate's `path` appears only in `[patch]`. | The generator doesn't follow `[patch]`. Move the `path` to the dependency itself, or use `extern_type`. |
/// | You copy a client crate from `doudou generate -c` to another repository. | The client crate depends on the shared crate by its path, so copy both crates. |
/// | `doudou diff` compares with an old git revision. | It reads the shared crate from that revision too, so the shared crate must be in the same repository. |
///
/// # Sources
///
/// `#[cfg]` and `#[cfg_attr]` are evaluated with the package's features and the target; `test` is
/// always off. The method `cfg` gives the value of any other option.
///
/// Documentation can be in line comments, block comments and `#[doc]`, with `include_str!`,
/// `concat!`, `stringify!` and `env!("CARGO_MANIFEST_DIR")`. Text from another macro is left out,
/// with a warning.
///
/// Sources with CRLF give the same generated files as sources with LF.
///
/// # Lints
///
/// Lints are allowed in the generated code of services, tables and jobs, whatever the crate denies.
/// Rust lets no code allow a lint at the level `forbid`, so exactly these lints stay on. The
/// generator finds them in `[lints]`, the crate root and the compiler's flags, and asks
/// `clippy-driver` or `rustc` for the other lints of their groups. Generated code passes the usual
/// ones, such as `unsafe_code`, `missing_docs`, and clippy's `unwrap_used`, `expect_used`, `panic`
/// and `indexing_slicing`. If another one fails there, set it to `deny`. A broad group such as
/// `unused` or `clippy::pedantic` is allowed even if it is forbidden; cargo then notes that a
/// future version of Rust may refuse that.
#[derive(Debug, Clone, Default)]
#[must_use = "nothing is generated before `compile` is called"]
pub struct Builder {
    pub(crate) settings: Settings,
}

impl Builder {
    /// Generates the server. Default: `true`.
    pub fn server(mut self, yes: bool) -> Self {
        self.settings.products.server = yes;
        self
    }

    /// Generates the client. Default: `true`. It needs the runtime's default feature `client`.
    pub fn client(mut self, yes: bool) -> Self {
        self.settings.products.client = yes;
        self
    }

    /// Writes a TypeScript client: one file without dependencies. The path is relative to the
    /// package, and missing directories are created. Default: no TypeScript client.
    ///
    /// The file is left unchanged while the service has errors, and in a published package. It is
    /// an error if the file exists and was not generated.
    ///
    /// The file, like those in an [`out_dir`](Self::out_dir), reflects the Cargo features of the
    /// last build. An editor that builds with other features keeps rewriting it.
    ///
    /// ```no_run
    /// doudou_build::configure().typescript("web/src/api.ts").compile("svc.rs");
    /// ```
    ///
    /// # Names
    ///
    /// A type name that the client needs itself gets the service's name as a prefix: `Response`
    /// becomes `ShopResponse`. Methods and parameters such as `then` and `constructor` get a final
    /// `_`.
    ///
    /// `#[hidden]` methods are included, as in the Rust client.
    ///
    /// # Path parameters
    ///
    /// A path parameter can't change the route or the host. A value that is empty, has a `.` or
    /// `..` segment, or would make the path start with `//` is a `TypeError`. So is a write whose
    /// path the server would give to another method.
    ///
    /// # Error bodies
    ///
    /// A variant with its own `#[body]` is recognized by its status, media type, required headers
    /// and required fields. With `#[errors(T)]`, all other errors have no `code`, and `body` is the
    /// `T`, or `undefined` if the response isn't one. The `fields` of an `ApiError` are filled only
    /// from problem details.
    ///
    #[doc = include_str!("typescript.md")]
    pub fn typescript(mut self, path: impl Into<PathBuf>) -> Self {
        self.settings.typescript = Some(path.into());
        self
    }

    /// Serves the trait as gRPC, gRPC-Web and Connect too, and keeps the `.proto` file at `path` up
    /// to date. It needs the feature `grpc` of doudou-rt. Default: off.
    ///
    /// ```no_run
    /// doudou_build::configure().proto("proto/users/v1/users.proto").compile("svc.rs");
    /// ```
    ///
    /// The folders below `proto` give the package of a new file: `users.v1`. Commit the file, because
    /// it keeps the numbers of the fields. The build fails if it is missing, if a field gets an
    /// incompatible type, or if a method without `#[grpc(skip)]` can't be mapped.
    ///
    #[doc = include_str!("proto.md")]
    pub fn proto(mut self, path: impl Into<PathBuf>) -> Self {
        self.settings.proto = Some(path.into());
        self
    }

    /// Generates the OpenAPI document and the constant `OPENAPI`. Default: `true`.
    ///
    /// # Forms in the document
    ///
    /// Schemas are written in forms that the client generators of other languages can read. Where
    /// generators disagree, the form that loses no data wins, then the most used generator.
    ///
    /// - Integers: `int32` or `int64`, with only the bounds that the format doesn't imply. `u64`
    ///   has `x-go-type: uint64` and `x-maximum`; 128-bit integers are `int128` and `uint128`.
    /// - `Decimal`: a string of the format `decimal`. With its crate's feature `serde-float`,
    ///   describe it with `extern_type`.
    /// - The rule `alphanumeric`: a pattern with `\p{L}`. Python's `re` lacks it, so
    ///   openapi-spec-validator needs the package `regress`.
    /// - `Option` of a named type: `anyOf` of the reference and `null`.
    /// - A type that only responses use: requires every field that serde always writes, unless an
    ///   example omits one.
    /// - Externally tagged enum: one object with exactly one property, and a string for the unit
    ///   variants.
    /// - Untagged enum: named variants. Structs are a `oneOf` if each requires a field of its own;
    ///   other variants of one JSON type are merged.
    /// - Struct with a flattened tagged enum: a discriminated union whose variants have all the
    ///   fields.
    /// - The errors of one status: one schema, such as `UserError404`. If the runtime can send that
    ///   status too, `code` and the fields are optional.
    /// - An envelope that may hold an error: one object. Its `data` is an `anyOf` of the result, an
    ///   object with the optional fields of the errors, and `null`; for ogen it is raw JSON. If no
    ///   error variant of the service has a field, the errors' object is left out beside a result.
    /// - `EventStream<T>`: the schema of `T`, which describes the `data` of each event.
    /// - `Download`; bytes of any media type: `*/*` and `application/octet-stream`.
    /// - A list or time in a header; a parameter that is a string or a number: a string.
    /// - A type whose name Go generators use, such as `Client`: `x-go-name` and `x-ogen-name` with
    ///   the suffix `Model`.
    /// - An enum value with such a name, or with the name of an enum: `x-enumNames` with the suffix
    ///   `Value`.
    /// - A recursive struct: where ogen needs it, `x-ogen-name` with the prefix `A0`.
    ///
    /// A merged schema keeps its original under `not: {not: …}`, which only validators enforce, or
    /// under `x-exact-schema`. `compatible_with` and `doudou diff` compare the originals.
    ///
    /// The server accepts a little more than these forms state: a `u64` from 2⁶³ on, a number for a
    /// `Decimal`, and an object that matches two untagged variants. schemathesis can report such
    /// requests, and it applies an event's schema to the whole event.
    /// `tests/tools/schemathesis/check.py` translates `u64` and events for it.
    ///
    #[doc = include_str!("generators.md")]
    pub fn openapi(mut self, yes: bool) -> Self {
        self.settings.products.openapi = yes;
        self
    }

    /// Sets the OpenAPI version of the document. Default: [`OpenApiVersion::V3_0`].
    pub fn openapi_version(mut self, version: OpenApiVersion) -> Self {
        self.settings.products.version = version;
        self
    }

    /// Also writes the OpenAPI document as YAML, and the constant `OPENAPI_YAML`. Default: `false`.
    pub fn yaml(mut self, yes: bool) -> Self {
        self.settings.products.yaml = yes;
        self
    }

    /// Compares the OpenAPI document with a baseline: OpenAPI 3.0 to 3.2 or Swagger 2.0, in JSON or
    /// YAML. The path is relative to the package. Default: no comparison.
    ///
    /// ```no_run
    /// doudou_build::configure().compatible_with("api.json").compile("svc.rs");
    /// ```
    ///
    /// Each change that breaks clients, by the rules of [`compat`](crate::compat()), is an error at
    /// the source line that causes it. The error includes the command that accepts the change by
    /// replacing the baseline. Nothing is compared while the service has other errors.
    ///
    /// The check compares meaning, so these spellings are equivalent:
    ///
    /// - Any names of schemas, operations, path parameters and security schemes.
    /// - Schemas: inline, `$ref` or `allOf`; all forms of `null`; an enum or a `oneOf` of
    ///   constants; nested or reordered unions; a discriminator or constant fields.
    /// - Numbers: a format or its bounds; no format or 64 bits.
    /// - Strings: `\d` or `[0-9]` and similar patterns; with or without a custom format such as
    ///   `password`.
    /// - Operations: a base path in `servers` or in the paths; a status, a range or `default` with
    ///   the same body; a media type or its range; OAuth 2 or bearer.
    ///
    /// # Limits
    ///
    /// - A `$ref` to another file is compared only by its text.
    /// - Keywords such as `if` and `patternProperties` aren't analysed, so they must be identical
    ///   in both documents.
    /// - Callbacks, webhooks and links are ignored.
    pub fn compatible_with(mut self, path: impl Into<PathBuf>) -> Self {
        self.settings.compatible_with = Some(path.into());
        self
    }

    /// Generates the mock. Default: `false`.
    ///
    /// The mock implements the trait with fake data that matches the OpenAPI document. Result types
    /// must implement `Deserialize`, as for the client.
    pub fn mock(mut self, yes: bool) -> Self {
        self.settings.products.mock = yes;
        self
    }

    /// Sets the case of parameter names on the wire. Default: [`Case::LowerCamel`].
    ///
    /// Field names follow `#[serde(rename_all = "…")]` on their type. The build warns once if callers
    /// meet both lowerCamel parameters and snake-case fields.
    pub fn case(mut self, case: Case) -> Self {
        self.settings.options.case = case;
        self
    }

    /// Sets how paths are derived from method names. Default: [`RouteStyle::Words`].
    ///
    /// For `page_users` in the trait `Usersvc`, `Words` gives `/page/users`, and `Method` gives
    /// `/usersvc/pageusers`.
    pub fn route_style(mut self, style: RouteStyle) -> Self {
        self.settings.options.route_style = style;
        self
    }

    /// Sets the directory for generated files, which must exist. Default: `OUT_DIR`.
    pub fn out_dir(mut self, dir: impl Into<PathBuf>) -> Self {
        self.settings.out_dir = Some(dir.into());
        self
    }

    /// Sets the directory that source paths are relative to. Default: `CARGO_MANIFEST_DIR`.
    pub fn root(mut self, dir: impl Into<PathBuf>) -> Self {
        self.settings.root = Some(dir.into());
        self
    }

    /// Sets the module path of the file, such as `crate::svc` or `other_crate::svc`.
    ///
    /// By default, the generator follows the `mod` items from the crate root. If it doesn't find
    /// the file, for example because a macro declares it, it uses the file's path below `src`.
    pub fn module(mut self, path: impl Into<String>) -> Self {
        self.settings.module = Some(path.into());
        self
    }

    /// Sets the name of the generated files, which is also the name for `include_service!`.
    /// Default: the path below `src` with `_` for `/`, so `api_users` for `src/api/users.rs`.
    pub fn name(mut self, name: impl Into<String>) -> Self {
        self.settings.name = Some(name.into());
        self
    }

    /// Sets whether the generated code implements `ProblemType` for the service's error enums.
    ///
    /// By default it does, except for enums of another crate and enums that an earlier service of
    /// the same crate has implemented it for.
    ///
    /// If you generate a client or a server for the service of another crate, the crate that
    /// declares an error enum must still call `compile` and `include_service!` for a service that
    /// returns the enum. Rust allows the implementation of `ProblemType` only in the enum's own
    /// crate. If that crate needs nothing else, it can use `.server(false).client(false)`.
    pub fn errors(mut self, yes: bool) -> Self {
        self.settings.errors = Some(yes);
        self
    }

    /// Tells the generator whether a `cfg` option is set. Write the option as `name` or
    /// `name = "value"`. This doesn't set the option for rustc.
    ///
    /// Cargo reports the package's features and the target. It doesn't report options that the
    /// build script itself sets, or the features of another package. Such an option counts as
    /// unset and causes a warning, unless it is given here or `main` sets it with an
    /// unconditional `println!`.
    ///
    /// A type of a path dependency may depend on a feature that the service's manifest doesn't
    /// enable, directly or through other path dependencies. That causes a warning too, because
    /// another package of the build could enable it. Enable the feature, or declare that it is off:
    ///
    /// ```no_run
    /// doudou_build::configure().cfg(r#"feature = "units/metric""#, false).compile("svc.rs");
    /// ```
    pub fn cfg(mut self, option: impl Into<String>, is_set: bool) -> Self {
        self.settings.cfg.push((option.into(), is_set));
        self
    }

    /// Describes the wire format of a type that the generator can't read. Give the full path
    /// without generic arguments, such as `chrono::DateTime`.
    ///
    /// For types that a macro declares, give the macro's name instead: `id!` covers `id!(UserId);` and
    /// every other call. The path of one such type overrides that.
    ///
    /// `path` may also name the module, function or adapter of a field's custom format, as in
    /// `#[serde(with = "…")]` or `#[serde_as]`. The description then covers all such fields.
    ///
    /// The description is used even if the type's source can be read. A path that matches no type
    /// causes a warning. [`ExternType::any`] is correct for every type, but tells clients nothing
    /// about the value. [`configure`](crate::configure) has an example.
    ///
    /// # Types that a macro declares
    ///
    /// A macro's name also covers its calls in path dependencies. You need the type's own path if
    /// the macro call doesn't contain the type's name, as with `include!`. Name the module that
    /// calls the macro, not a re-export.
    ///
    /// A generated client crate doesn't get the macro. It has a newtype of the described value
    /// instead, such as `pub struct UserId(pub uuid::Uuid)`, without the type's own methods and
    /// traits.
    ///
    /// - An integer is an `i64`, in that crate and in gRPC, unless you add
    ///   `.with_format("uint64")`.
    /// - A generic type gets no such newtype, and a newtype of `String` can't be a field of a
    ///   `Copy` struct. Declare such types in a shared crate.
    ///
    /// # Custom formats of fields
    ///
    /// A description can cover the fields with `with`, `serialize_with`, `deserialize_with` or
    /// `#[serde_as]`.
    ///
    /// - An adapter with type arguments, such as `Vec<DisplayFromStr>`, needs a line of its own,
    ///   spelled as in the attribute.
    /// - The mock's values match the pattern.
    /// - An `Option` field may also be `null`.
    /// - `#[schema]` on a field overrides the description.
    ///
    /// Without a description, `with` is an error that prints the line to add. `#[serde_as]` is only
    /// a warning. The document then shows the field's Rust type, and the mock can't be created if
    /// the adapter rejects that type's JSON.
    ///
    /// # Validation
    ///
    /// The description doesn't affect validation. The server validates a parameter whenever its
    /// type implements garde's `Validate`, in any crate, with a context type that implements
    /// `Default`. This needs doudou-rt's default feature `garde`.
    ///
    /// If that feature or the `Default` is missing, the parameter isn't validated. The build reports
    /// this only if it sees the implementation: as a derive in source that it reads, or as an `impl`
    /// in the type's module.
    pub fn extern_type(mut self, path: impl Into<String>, ty: ExternType) -> Self {
        let path: String = path.into();
        let segments: Vec<_> = path.trim_start_matches("::").split("::").map(escape).collect();
        self.settings.options.externs.insert(segments.join("::"), ty);
        self
    }

    /// Declares that an attribute or a derive of another crate changes nothing that is sent. The
    /// generator expands no macros, so it otherwise warns of those that might.
    ///
    /// Only the last segment of `name` counts. Call it once for each macro. It doesn't apply to the
    /// tables of `doudou_ddl::compile`: there, put the attribute below the derives.
    ///
    /// ```no_run
    /// doudou_build::configure().harmless_macro("typeshare").compile("svc.rs");
    /// ```
    pub fn harmless_macro(mut self, name: impl Into<String>) -> Self {
        let path = name.into();
        let last = path.rsplit("::").next().unwrap_or_default();
        self.settings.harmless_macros.push(last.to_owned());
        self
    }

    /// Adds an attribute to a generated type: the server, the client or the mock.
    ///
    /// All three already implement `Debug` and `Clone`, so these derives are ignored. A standard
    /// derive that the type's fields don't support is an error.
    ///
    /// ```no_run
    /// doudou_build::configure()
    ///     .type_attribute("UsersvcClient", "#[deprecated = \"use version 2\"]")
    ///     .compile("svc.rs");
    /// ```
    pub fn type_attribute(mut self, name: impl Into<String>, attribute: impl Into<String>) -> Self {
        self.settings.products.attributes.entry(name.into()).or_default().push(attribute.into());
        self
    }

    /// Generates the service in a file and tells cargo which files to watch. Any error fails the
    /// build of the package with a message.
    ///
    /// The path is relative to the package or to its `src` directory.
    ///
    /// # Where errors appear
    ///
    /// - rustc reports a syntax error, and the previous generated code is kept.
    /// - Any other error in the trait or in a type is underlined in its file. The other methods are
    ///   generated.
    /// - cargo reports a missing file or directory, or an invalid option, with the line of this call.
    ///
    /// Nothing is printed but instructions for cargo.
    #[track_caller]
    pub fn compile(self, path: impl AsRef<Path>) {
        let result = self.run(path.as_ref(), true);
        cargo::report(result.map(|output| output.diagnostics), std::panic::Location::caller());
    }

    /// Generates the service in a file without printing anything.
    ///
    /// # Errors
    /// Fails if a file can't be read or written, an option is invalid, or the service has an error
    /// that rustc doesn't report. In the last case, the valid parts are still generated.
    pub fn try_compile(&self, path: impl AsRef<Path>) -> Result<Output, Error> {
        self.run(path.as_ref(), false)
    }

    /// Runs the generator. `marked` says that the caller sets [`crate::handover::MARKER`].
    fn run(&self, path: &Path, marked: bool) -> Result<Output, Error> {
        stack::with_usual_size(|| generate::run(&self.settings, path, marked))
    }
}
