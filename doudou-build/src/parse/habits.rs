//! The habits of other frameworks, with their cures. Diagnostics and the manual both use this table.

use std::collections::BTreeSet;
use std::fmt::Display;

use quote::ToTokens;

use super::finding::Finding;

pub(super) struct Habit {
    /// The code in the other framework, for the manual.
    #[cfg_attr(not(test), expect(dead_code))]
    theirs: &'static str,
    /// The names that reveal it, separated by spaces. That of an attribute starts with `#`, that
    /// of an attribute's key with `=`, and one that only our code asks for with `+`.
    names: &'static str,
    /// The rest of a sentence that starts with the name.
    pub(super) problem: &'static str,
    pub(super) cure: &'static str,
}

/// The first words of the crates whose types the table names.
const CRATES: &str = "actix anyhow axum color doudou eyre futures http hyper maud prost redis reqwest sea sqlx tokio tonic tower utoipa";

/// The names that reveal a habit anywhere in a type. If several occur, the first in this list wins.
const REVEALING_NAMES: &str = "Authorization CookieJar PrivateCookieJar SignedCookieJar StatusCode \
    HeaderMap IntoResponse Responder Stream Executor PgExecutor MySqlExecutor SqliteExecutor \
    Acquire IntoRequest Db PgPool MySqlPool SqlitePool Pool PgConnection MySqlConnection \
    SqliteConnection AppState Claims Multipart Transaction HttpRequest JsonRejection \
    QueryRejection PathRejection FormRejection Redirect";

/// The habits under their headings in the manual.
#[rustfmt::skip]
const HABITS: &[(&str, &[Habit])] = &[
    ("Handlers", &[
        Habit { theirs: "`Router::new().route(\"/users/{id}\", get(user))`", names: "", problem: "",
            cure: "put `#[get(\"/users/{id}\")]` on a method of the `#[service]` trait" },
        Habit { theirs: "a handler named `list_users` or `update_user`", names: "", problem: "",
            cure: "give it a route: without one, only `get_`, `put_` and `delete_` choose another method than POST, and no parameter is in the path" },
        Habit { theirs: "a helper or accessor, such as `fn pool(&self)`", names: "+helper", problem: "",
            cure: "every method of the trait is a route, so move a helper to an `impl` block of your own type" },
        Habit { theirs: "`Either<A, B>`", names: "Either Either3 Either4",
            problem: "is a choice of another framework",
            cure: "for a response, return an enum that derives `doudou_rt::Schema`, with another `#[status]` on each variant; for a request, write one method for each format" },
        Habit { theirs: "an extractor of your own, `#[derive(FromRequest)]`", names: "+FromRequest",
            problem: "isn't used by the service, so callers can send any value of this type",
            cure: "take plain data, with `#[header]`, `#[query]` or `#[body]`; the caller is in a `Context<Claims>` with `#[security(bearer)]`, and state is in `self`" },
        Habit { theirs: "`Json<T>`", names: "Json",
            problem: "is a wrapper of another framework",
            cure: "write the inner type: a struct is the JSON body, and a `Result<T>` is sent as JSON" },
        Habit { theirs: "`Path(id): Path<u64>`", names: "Path",
            problem: "is an extractor",
            cure: "take `id: u64` for each `{id}` in the route" },
        Habit { theirs: "`Query<T>`", names: "Query QsQuery OptionalQuery RawQuery",
            problem: "is an extractor",
            cure: "take the struct with `#[query]`, or one parameter for each value" },
        Habit { theirs: "`Form<T>`", names: "Form RawForm",
            problem: "is an extractor",
            cure: "take the struct with `#[body(media_type = \"application/x-www-form-urlencoded\")]`, or one `#[form]` parameter per field" },
        Habit { theirs: "`Multipart`", names: "Multipart MultipartForm TypedMultipart TempFile Field FieldData",
            problem: "is an extractor",
            cure: "take a `doudou_rt::Upload` for each file, with `#[limit(\"1MiB\")]` for its size; the other parameters become parts of the form" },
        Habit { theirs: "`#[multipart(limit = \"1MB\")]`", names: "#multipart",
            problem: "isn't used by the service",
            cure: "take each part as a parameter, such as `#[limit(\"1MiB\")] file: doudou_rt::Upload`" },
        Habit { theirs: "`TypedHeader<Authorization<Bearer>>`", names: "Authorization Bearer Basic AuthBearer AuthBasic",
            problem: "holds raw credentials",
            cure: "put `#[security(bearer)]` or `#[security(basic)]` on the method, and take `context: Context<Claims>` first" },
        Habit { theirs: "`HeaderMap`, `TypedHeader<T>`", names: "HeaderMap HeaderValue Header TypedHeader MetadataMap Host HeaderName AppendHeaders UserAgent ContentType",
            problem: "holds raw headers",
            cure: "take `#[header] user_agent: String`, or a `Context` for `context.headers()`; a result struct has `#[header]` fields" },
        Habit { theirs: "`CookieJar`", names: "Cookie Cookies CookieJar PrivateCookieJar SignedCookieJar",
            problem: "holds raw cookies",
            cure: "take `#[cookie] theme: Option<String>`; to set one, give a result struct `#[header] set_cookie: String`" },
        Habit { theirs: "`State<T>`, `web::Data<T>`", names: "AppState State Data ThinData Client Channel Sender",
            problem: "is the server's state, not data of a request",
            cure: "make it a field of the type that implements the service, and use `self`" },
        Habit { theirs: "`Extension<T>`", names: "Extension Extensions ReqData",
            problem: "is an extractor",
            cure: "keep state in a field of the implementation; for the caller, use `#[security(bearer)]` and take a `Context<Claims>`" },
        Habit { theirs: "`claims: Claims`, `impl FromRequestParts`", names: "Claims AuthDetails BearerAuth BasicAuth",
            problem: "describes the caller",
            cure: "put `#[security(bearer)]` on the method, take `context: Context<Claims>` first, and call `context.principal()`" },
        Habit { theirs: "`Session`, `Identity`", names: "Session AuthSession Identity",
            problem: "is the session of another framework",
            cure: "put `#[security(api_key(cookie = \"__Host-session\"))]` on the method, and take the caller from a `Context`; the feature `logins` stores sessions" },
        Habit { theirs: "`Request`, `HttpRequest`, `ConnectInfo`", names: "Request HttpRequest ServiceRequest Parts Method Uri OriginalUri NestedPath PeerAddr MatchedPath ConnectInfo ConnectionInfo",
            problem: "is a part of the raw request",
            cure: "take `context: doudou_rt::Context` as the first parameter; as data, write a `String`" },
        Habit { theirs: "`Body`, `web::Payload`", names: "Body Payload",
            problem: "is a raw body",
            cure: "take `#[body(bytes)] data: Vec<u8>` or an `Upload`, or return a `Download`" },
        Habit { theirs: "`body: String`", names: "String",
            problem: "is one named field here, not the whole body",
            cure: "write `#[body(text)] body: String`, or `#[body(bytes)] body: Vec<u8>`" },
        Habit { theirs: "`Result<Json<T>, JsonRejection>`", names: "JsonRejection QueryRejection PathRejection FormRejection WithRejection",
            problem: "is for the rejections of another framework",
            cure: "take the plain type; `#[invalid(422)]` and `#[errors(MyError)]` on the trait set the response to an invalid request" },
        Habit { theirs: "`WebSocketUpgrade`, `ServeDir`", names: "WebSocketUpgrade WebSocket Router ServeDir ServeFile Files",
            problem: "needs a handler of its own framework",
            cure: "keep the axum route, and pass its router to `Server::fallback`" },
    ]),
    ("Responses and errors", &[
        Habit { theirs: "`impl IntoResponse`, `HttpResponse`", names: "IntoResponse Responder Response HttpResponse",
            problem: "is a response without a schema",
            cure: "return `Result<T>` with the body's type; a result struct adds headers, and a result enum has several statuses" },
        Habit { theirs: "`StatusCode`, `(StatusCode, Json<T>)`", names: "StatusCode NoContent tonic::Code",
            problem: "is a status that the document can't know",
            cure: "return `Result<()>` for a 204, or `Result<T>` with `#[status(201)]` on the method or on each variant of a result enum" },
        Habit { theirs: "`impl IntoResponse for Created`, `impl Responder`, `#[response(status = 201)]`", names: "+Responder",
            problem: "isn't used by the service",
            cure: "put `#[status(201)]` on the method or on each variant of a result enum; `#[header]` and `#[body(text)]` fields, with `derive(doudou_rt::Schema)`, set headers and another body" },
        Habit { theirs: "`Ok(Json(user))`, `Ok(Response::new(user))`", names: "+Ok",
            problem: "makes a response of another framework",
            cure: "return the plain value, as in `Ok(user)`; its status is `#[status(201)]` in the trait" },
        Habit { theirs: "`(headers, body)`", names: "+headers", problem: "",
            cure: "return a `doudou_rt::Download` for bytes or a file, or a result struct with `#[header]` fields; `#[status(201)]` on the method sets the status" },
        Habit { theirs: "actix-web's `Option<T>` for a 404", names: "", problem: "",
            cure: "`None` is a 200 with `null`; for a 404, return `Result<T>` and `Error::not_found(\"…\")`" },
        Habit { theirs: "`String` or `Vec<u8>` as a raw response", names: "+raw",
            problem: "is sent as JSON, not as a raw body",
            cure: "return a `doudou_rt::Download`, or a `struct Text(#[body(text)] pub String)` that derives `doudou_rt::Schema`" },
        Habit { theirs: "`Html<String>`", names: "Html Markup Css JavaScript",
            problem: "is a response of another framework",
            cure: "return a `struct Page(#[body(text, media_type = \"text/html\")] pub String)` that derives `doudou_rt::Schema`" },
        Habit { theirs: "`Redirect`", names: "Redirect",
            problem: "is a response of another framework",
            cure: "put `#[status(303)]` on the method, and return a struct with `#[header] pub location: String`" },
        Habit { theirs: "`NamedFile`", names: "NamedFile Attachment FileStream File ReaderStream",
            problem: "is a file or stream of another library",
            cure: "return `Result<doudou_rt::Download>`" },
        Habit { theirs: "`Sse<S>`, tonic's `type WatchStream`", names: "Sse Stream BoxStream ReceiverStream UnboundedReceiverStream BroadcastStream JsonLines Receiver UnboundedReceiver Streaming",
            problem: "is a stream of another library",
            cure: "return `Result<doudou_rt::EventStream<T>>`; a request can't be a stream, so take a `Vec<T>`" },
        Habit { theirs: "`type AppResult<T> = Result<T, AppError>`", names: "", problem: "",
            cure: "keep it" },
        Habit { theirs: "`anyhow::Result<T>`, `Result<T, StatusCode>`, `tonic::Status`", names: "Result Error Report Status",
            problem: "is an error of another library",
            cure: "return `doudou_rt::Result<T>`: `?` converts any error, and `Error::not_found(\"…\")` has a status; or write an enum with a `#[status]` on each variant" },
        Habit { theirs: "`Err(Status::not_found(…))`, `ErrorNotFound(…)`, `Err(StatusCode::NOT_FOUND)`", names: "+Status",
            problem: "is another library's error, and doesn't set the status of the response",
            cure: "write `doudou_rt::Error::not_found(\"…\")` or `Error::new(status, \"…\")`, or return a variant with `#[status]`" },
        Habit { theirs: "`bail!(\"…\")`, `ensure!(…)`", names: "bail ensure",
            problem: "returns anyhow's error without converting it",
            cure: "write `return Err(anyhow!(\"…\").into())`, or an error with a status, such as `Error::not_found(\"…\")`" },
        Habit { theirs: "`impl IntoResponse for AppError`, `impl ResponseError`, `impl From<AppError> for Status`", names: "ResponseError",
            problem: "isn't used by the service",
            cure: "derive `doudou_rt::Problem`, and put `#[status(404)]` on each variant that callers may see; the others are a 500, and `#[errors(MyError)]` on the trait sets another body" },
        Habit { theirs: "`prost_types::Timestamp`, `prost_types::Duration`", names: "prost::Timestamp prost::Duration prost::Any prost::Struct prost::Value",
            problem: "doesn't implement serde's traits",
            cure: "write `chrono::DateTime<Utc>`, `std::time::Duration` or `serde_json::Value`" },
        Habit { theirs: "`Err(AppError::NotFound)?` in a method with another error type", names: "+converted",
            problem: "loses its status in `doudou_rt::Error`, and is a 500",
            cure: "declare its enum as the method's error, `Result<T, AppError>`, with `derive(doudou_rt::Problem)` and a `#[status(404)]` on each variant" },
        Habit { theirs: "`sse::Event`", names: "axum::Event actix::Event",
            problem: "is an event without a schema",
            cure: "name the type of the data, as in `EventStream<Note>`" },
        Habit { theirs: "`use anyhow::Context`", names: "anyhow::Context",
            problem: "is a trait for errors, not the context of a request",
            cure: "take a `doudou_rt::Context`, and import anyhow's `as _`" },
        Habit { theirs: "`FieldMask`", names: "prost::FieldMask",
            problem: "doesn't implement serde's traits",
            cure: "take a struct of `Option` or `doudou_rt::Maybe` fields: an absent field is left unchanged" },
        Habit { theirs: "`tonic::include_proto!`, a type that a macro declares", names: "+generated", problem: "",
            cure: "correct its path; if a macro declares it, give `.extern_type(…)` in build.rs its full path, because the build script expands no macros" },
        Habit { theirs: "`anyhow!(Error::not_found(…))`, a helper that returns `anyhow::Result`", names: "+wrapped",
            problem: "loses its status in anyhow's error, which is a 500",
            cure: "return it directly, from a function that returns `doudou_rt::Result<T>`" },
        Habit { theirs: "`#[prost(string, tag = \"1\")]`", names: "#prost",
            problem: "isn't used by the service",
            cure: "remove it with prost's derive: JSON follows serde's attributes, and `.proto(…)` in build.rs numbers the fields" },
        Habit { theirs: "tonic's `Request<T>` and `Response<T>`", names: "tonic::Request tonic::Response IntoRequest Protobuf",
            problem: "is a wrapper of another framework",
            cure: "write the inner type, and take a `Context` for metadata; `.proto(…)` in build.rs serves the trait as gRPC" },
    ]),
    ("Macros", &[
        Habit { theirs: "`#[async_trait]`, `#[trait_variant::make]`", names: "#async_trait #make",
            problem: "doesn't go with `#[service]`, which makes the futures `Send` itself",
            cure: "remove it from the trait and from its implementations, and write plain `async fn`" },
        Habit { theirs: "`#[tracing::instrument]`", names: "#instrument",
            problem: "has no effect on a method without a body",
            cure: "move it to the method of the implementation" },
        Habit { theirs: "`#[protect(\"ADMIN\")]`, `#[has_permissions(…)]`", names: "#protect #has_roles #has_any_role #has_permissions #has_any_permission",
            problem: "guards only the handlers of other frameworks",
            cure: "write `#[security(bearer)]` with `#[roles(\"ADMIN\")]` or `#[scopes(\"…\")]` on the method in the trait" },
        Habit { theirs: "any other attribute macro in the trait", names: "+macro",
            problem: "isn't an attribute of doudou, and the server, client and document are generated without it",
            cure: "remove it; a macro for a body belongs in the implementation, and one for the trait below `#[service]`" },
        Habit { theirs: "`#[options(\"/users\")]`, `any(handler)`", names: "#options #trace #connect #any",
            problem: "declares no route of the service",
            cure: "keep an axum route, and pass its router to `Server::fallback`; CORS is middleware" },
        Habit { theirs: "`#[debug_handler]`", names: "#debug_handler",
            problem: "is for axum's handlers",
            cure: "remove it" },
        Habit { theirs: "`#[actix_web::get(\"/users\")]`, `#[route]`", names: "#route #routes #get #post #put #patch #delete #head",
            problem: "declares no route of the service",
            cure: "write `#[get(\"/users\")]` or the like, without a crate's name, on the method in the trait" },
        Habit { theirs: "`#[get(\"/users\", wrap = \"Auth\")]`, `route_layer`", names: "wrap",
            problem: "takes only a path",
            cure: "remove the options; write `#[security(bearer)]`, `#[status(201)]` or `#[tag(\"users\")]` as attributes of their own, and add other middleware with `Server::layer`" },
        Habit { theirs: "`from_fn(middleware)`, `Next`", names: "Next #layer #middleware #wrap #interceptor #route_layer",
            problem: "is for middleware, which isn't part of the trait",
            cure: "pass a tower layer to `Server::layer`; `#[annotation(…)]` on a method gives it data" },
        Habit { theirs: "`Router::nest`, `#[scope(\"/api\")]`", names: "#scope #nest #prefix",
            problem: "adds no prefix to the routes",
            cure: "write the prefix in each route, or set `GDD_ROUTE_ROOT_PATH`" },
        Habit { theirs: "`#[automock]`", names: "#automock",
            problem: "would run before `#[service]` has removed its attributes",
            cure: "move it below `#[service]`, or remove it: `.mock(true)` in build.rs generates a mock" },
        Habit { theirs: "a macro that declares the trait or its methods", names: "macro_rules",
            problem: "isn't expanded by the build script",
            cure: "write the trait and its methods without a macro, at the top level of the file" },
        Habit { theirs: "`Router::merge`, `trait Api: Users`", names: "supertrait",
            problem: "has methods that this service doesn't serve",
            cure: "move the methods into the service, or make each trait a service and pass a tuple of servers to `Server::new`" },
    ]),
    ("Validation and OpenAPI", &[
        Habit { theirs: "validator's `#[validate(range(min = 1))]`, `Valid<T>`", names: "#validate Valid Validated Garde",
            problem: "isn't checked by the server, which runs only garde's rules",
            cure: "derive `garde::Validate`, write `#[garde(range(min = 1))]`, and take the plain type" },
        Habit { theirs: "`must_match(other = \"password\")`", names: "=must_match", problem: "",
            cure: "write `#[garde(matches(password))]`" },
        Habit { theirs: "`nested`", names: "=nested", problem: "",
            cure: "write `#[garde(dive)]`" },
        Habit { theirs: "`regex(path = …)`, `pattern = \"…\"`", names: "=regex =pattern", problem: "",
            cure: "write `#[garde(pattern(\"…\"))]`" },
        Habit { theirs: "`custom(function = …)`, `schema(function = …)`, `does_not_contain`, `multiple_of`", names: "=custom =schema =does_not_contain =non_control_character =multiple_of", problem: "",
            cure: "write `#[garde(custom(check))]` on a field, with `fn check(value: &T, _: &()) -> garde::Result`" },
        Habit { theirs: "`exclusive_min`, `exclusive_maximum`", names: "=exclusive_min =exclusive_max =exclusive_minimum =exclusive_maximum", problem: "",
            cure: "write inclusive bounds, as in `#[garde(range(min = 1))]`, or a `custom(…)` rule" },
        Habit { theirs: "`#[schema(read_only)]`", names: "=read_only", problem: "",
            cure: "leave the field out of the request's type, or write `#[serde(skip_deserializing)]`" },
        Habit { theirs: "`#[schema(write_only)]`", names: "=write_only", problem: "",
            cure: "leave the field out of the response's type, or write `#[serde(skip_serializing)]`" },
        Habit { theirs: "`#[schema(ignore)]`", names: "=ignore", problem: "",
            cure: "write `#[serde(skip)]`, which also keeps the field from being sent" },
        Habit { theirs: "`#[schema(deprecated)]`", names: "=deprecated", problem: "",
            cure: "write `#[deprecated]`" },
        Habit { theirs: "`#[schema(title = …)]`, `description`", names: "=title =description", problem: "",
            cure: "write a doc comment" },
        Habit { theirs: "`#[schema(examples(7))]`, `#[param(example = 7)]`", names: "=example =examples", problem: "",
            cure: "write `#[example(7)]` with a literal, and derive `doudou_rt::Schema`" },
        Habit { theirs: "`#[schema(rename = …)]`, `rename_all`, `default`", names: "=rename =rename_all =default", problem: "",
            cure: "write the key in `#[serde(…)]`, where `default` names a function" },
        Habit { theirs: "`#[schema(nullable)]`, `#[param(required)]`", names: "=nullable =required", problem: "",
            cure: "an `Option` may be absent or `null`; write the plain type for a required value" },
        Habit { theirs: "`#[schema(format = Email)]`, `content_media_type`", names: "=format =content_encoding =content_media_type", problem: "",
            cure: "use a type or rule with that format, such as `Uuid`, `Base64`, an `Upload` parameter or `#[garde(email)]`" },
        Habit { theirs: "`#[param(style = Form, explode = false)]`", names: "=style =explode", problem: "",
            cure: "for a list in one value, take a parameter with `#[query(separator = \",\")]`" },
        Habit { theirs: "`#[schema(as = Name)]`", names: "=as", problem: "",
            cure: "name the schema with `#[schema(rename = \"Name\")]`, and derive `doudou_rt::Schema` in place of `ToSchema`" },
        Habit { theirs: "`#[schema(inline)]`, `no_recursion`, `discriminator`", names: "=inline =no_recursion =bound =xml =discriminator =additional_properties", problem: "",
            cure: "remove it: the schema follows the type's name, its fields and `#[serde(…)]`" },
        Habit { theirs: "`#[utoipa::path(…)]`", names: "#path #openapi",
            problem: "isn't read, because the document comes from the trait",
            cure: "remove it, and write `#[get(\"/users\")]`, `#[tag(\"users\")]`, `#[status(201)]` and a doc comment" },
        Habit { theirs: "`#[derive(OpenApi)]`, `SwaggerUi`", names: "OpenApi",
            problem: "is utoipa's document, not the service's",
            cure: "remove it: the document has the trait's name, doc comments, `#[tag]` and `#[security]`, and `GDD_MANAGE_ENABLE=on` shows it at `/go-doudou/doc`" },
        Habit { theirs: "`#[doc(hidden)]`, a handler that `paths(…)` omits", names: "+hidden",
            problem: "doesn't hide the method in the OpenAPI document",
            cure: "write `#[hidden]`" },
        Habit { theirs: "`#[derive(IntoParams)]`", names: "+IntoParams",
            problem: "derives `IntoParams`, but is read from a JSON body",
            cure: "give the method a `#[get(\"/users\")]` route, or put `#[query]` on the parameter" },
        Habit { theirs: "`#[schema(example = 7)]`", names: "", problem: "",
            cure: "keep it, or write `#[example(7)]`" },
        Habit { theirs: "`#[into_params(parameter_in = Header)]`", names: "#into_params",
            problem: "is utoipa's, and doesn't choose where the service reads a value",
            cure: "take each header as a `#[header]` parameter, and name path parameters in the route; a struct is the query or the body" },
        Habit { theirs: "`#[schema(minimum = 1)]`, `#[schema(value_type = String)]`, `#[param(…)]`", names: "#param",
            problem: "is utoipa's, and has no effect on the service or its document",
            cure: "write limits as `#[garde(…)]`, names and defaults as `#[serde(…)]`, and another type as `#[schema(as = \"String\")]` with `derive(doudou_rt::Schema)`" },
    ]),
    ("sqlx", &[
        Habit { theirs: "`State<PgPool>`", names: "Db Executor PgExecutor MySqlExecutor SqliteExecutor Acquire Pool PgPool MySqlPool SqlitePool AnyPool PoolConnection PgConnection MySqlConnection SqliteConnection DatabaseConnection",
            problem: "is a handle of a database, not data of a request",
            cure: "keep a `Db` in a field of the type that implements the service, and use `self.db`" },
        Habit { theirs: "`pool.begin()`, `tx.commit()`", names: "Transaction",
            problem: "is a handle of a database, not data of a request",
            cure: "call `self.db.transaction(async |db| { … })` in the method; `Ok` commits" },
        Habit { theirs: "`sqlx::query(sql).bind(id).execute(&pool)`", names: "", problem: "",
            cure: "call `db.execute(sql, (id,))`; for sqlx's own functions, `db.sqlx()` lends a connection" },
        Habit { theirs: "`query_as(sql).bind(id).fetch_all(&pool)`", names: "", problem: "",
            cure: "call `db.query(sql, (id,))`, or without SQL `db.list(user::ID.eq(id))`" },
        Habit { theirs: "`fetch_one(&pool).await?`", names: "", problem: "",
            cure: "sqlx's `RowNotFound` is a 500; the ORM's `get` and `one` give a 404" },
        Habit { theirs: "`PgRow`, `#[derive(FromRow)]`", names: "PgRow MySqlRow SqliteRow PgQueryResult MySqlQueryResult SqliteQueryResult",
            problem: "is a raw result of a query",
            cure: "write a struct that derives serde's traits, and `doudou_rt::Table` if it is a table" },
        Habit { theirs: "`sqlx::migrate!()`", names: "", problem: "",
            cure: "call `db.release(dao::TABLES, name, version)`, which derives the schema migration from the structs" },
        Habit { theirs: "`sqlx::types::Json<T>`", names: "sqlx::Json",
            problem: "is the type of a column, not of an API",
            cure: "write `T`; in a table, put `#[sqlx(json)]` on the field" },
        Habit { theirs: "`sqlx::types::Uuid`, `BigDecimal`, `time::Date`", names: "", problem: "",
            cure: "keep them, with the feature `serde` of their crate; `time` needs `serde-human-readable`" },
    ]),
];

impl Habit {
    pub(super) fn find(name: &str) -> Option<&'static Self> {
        let mut all = HABITS.iter().flat_map(|(_, habits)| *habits);
        all.find(|habit| habit.names.split_whitespace().any(|listed| listed == name))
    }

    /// Returns a habit that the table is known to have.
    pub(super) fn named(name: &str) -> &'static Self {
        Self::find(name).expect("the table of habits has this name")
    }

    /// Returns the habit that the full path of a foreign type reveals.
    pub(super) fn of_path(path: &str) -> Option<&'static Self> {
        let family = path.split([':', '_']).next()?;
        let (_, name) = path.rsplit_once("::")?;
        let is_known_crate =
            CRATES.split(' ').any(|known| known == family) || path.starts_with("serde_qs::");
        if !is_known_crate {
            return None;
        }
        Self::find(&format!("{family}::{name}")).or_else(|| Self::find(name))
    }

    /// Returns the habit that a tuple, a reference or a trait in a signature reveals.
    pub(super) fn of_syntax(ty: &syn::Type) -> Option<&'static Self> {
        let words = super::inspect::words(ty);
        if let syn::Type::Tuple(tuple) = ty {
            if has_raw_headers_or_body(tuple, &words) {
                return Self::find("+headers");
            }
            if is_status_with_body(tuple, &words) {
                return Self::find("StatusCode");
            }
        }
        let name = REVEALING_NAMES.split(' ').find(|name| words.contains(*name))?;
        Self::find(name)
    }

    /// Returns the habit of a key in an attribute of utoipa or validator.
    pub(super) fn of_key(key: &str) -> Option<&'static Self> {
        Self::find(&format!("={key}"))
    }

    /// Returns the habit of an extractor's content if that has the better cure.
    pub(super) fn around(&'static self, ty: &impl ToTokens) -> &'static Self {
        let is_login = self.names.contains("TypedHeader")
            && super::inspect::words(ty).contains("Authorization");
        if is_login { Self::named("Authorization") } else { self }
    }

    pub(super) fn finding(&self, tokens: &impl ToTokens, name: impl Display) -> Finding {
        Finding::over(tokens, format!("`{name}` {}", self.problem), "").with_help(self.cure)
    }
}

/// Whether a tuple holds raw headers or bytes. `words` are the identifiers in it.
fn has_raw_headers_or_body(tuple: &syn::TypeTuple, words: &BTreeSet<String>) -> bool {
    let raw_types = ["HeaderMap", "HeaderName", "AppendHeaders", "TypedHeader", "Bytes", "Body"];
    let has_raw_type = raw_types.iter().any(|name| words.contains(*name));
    let has_byte_vector = words.contains("Vec") && words.contains("u8");
    // axum takes an array of pairs, `[(name, value); N]`, for headers.
    let has_header_array = tuple.elems.iter().any(|element| match element {
        syn::Type::Array(array) => matches!(*array.elem, syn::Type::Tuple(_)),
        _ => false,
    });
    has_raw_type || has_byte_vector || has_header_array
}

/// Whether a tuple looks like `(u16, User)`. `words` are the identifiers in it.
fn is_status_with_body(tuple: &syn::TypeTuple, words: &BTreeSet<String>) -> bool {
    let Some(first) = tuple.elems.first() else { return false };
    let has_named_type = words.iter().any(|word| word.starts_with(char::is_uppercase));
    super::inspect::words(first).contains("u16") && has_named_type
}

/// Returns the status that the name of an error suggests, in any letter case.
pub(super) fn status_of(name: &str) -> Option<u16> {
    const NAMES: [(u16, &str); 14] = [
        (401, "unauthorized unauthenticated credentials invalidtoken"),
        (400, "badrequest invalid validation outof insufficient"),
        (402, "paymentrequired"),
        (403, "forbidden denied"),
        (404, "notfound nosuch missing"),
        (409, "conflict exists taken duplicate aborted"),
        (410, "gone"),
        (412, "precondition"),
        (413, "toolarge"),
        (422, "unprocessable"),
        (429, "toomanyrequests ratelimit resourceexhausted"),
        (501, "notimplemented unimplemented"),
        (503, "unavailable"),
        (504, "gatewaytimeout deadlineexceeded"),
    ];
    let name = name.replace('_', "").to_lowercase();
    let (status, _) =
        NAMES.iter().find(|(_, parts)| parts.split(' ').any(|part| name.contains(part)))?;
    Some(*status)
}

#[cfg(test)]
mod tests {
    use super::HABITS;

    /// Places in the source below, their code, and a part of the only message, or "" for none.
    #[rustfmt::skip]
    const KINDS: &[(&str, &str, &str)] = &[
        ("ITEM", "impl axum::IntoResponse for Out {}", "`#[status(201)]`"),
        ("ITEM", "impl IntoResponse for In {}", ""),
        ("ITEM", "impl From<E> for tonic::Status {}", "`#[status(404)]`"),
        ("ITEM", "impl From<Out> for Status {}", ""),
        ("ITEM", "impl validator::Validate for In {}", "`garde::Validate`"),
        ("ITEM", "fn helper() { a.ok_or(StatusCode::GONE) }", "Error::new"),
        ("ITEM", "fn handler() { a.ok_or(StatusCode::GONE) }", ""),
        ("VARIANT", "UserNotFound,", "`#[status(404)]`"),
        ("VARIANT", "// doudou: keep\nFileNotFound,", ""),
        ("VARIANT", "#[response(status = 404)] NotFound,", "`#[response]` isn't used"),
        ("VARIANT", "#[status(404)] NotFound, InvalidConfig, Forbidden,", "`#[status(403)]`"),
        ("DERIVE", "#[derive(FromRequestParts)]", "callers can send any"),
        ("FIELD", "#[schema(write_only)]", "skip_serializing"),
        ("FIELD", "#[param(explode = false)]", "separator"),
        ("FIELD", "#[validate(must_match(other = \"b\"))]", "matches(password)"),
        ("FIELD", "#[garde(must_match(other = \"b\"))]", "matches(password)"),
        ("ABOVE", "#[cfg_attr(test, mockall::automock)]", "below `#[service]`"),
        ("ABOVE", "#[cfg_attr(true, enum_dispatch)]", "generated without it"),
        ("ABOVE", "#[rustfmt::skip] #[cfg_attr(test, allow(unused))]", ""),
        ("MEMBER", "#[protect(\"A\")]", "`#[roles("),
        ("MEMBER", "#[cached::cached]", "in the implementation"),
        ("MEMBER", "fn pool(&self) -> &PgPool;", "move a helper"),
        ("MEMBER", "fn f(&self) -> Pin<Box<dyn Future>>;", "macro above"),
        ("MEMBER", "async fn f(&self, a: axum_extra::TypedHeader<Authorization<B>>) -> Result<()>;", "#[security"),
        ("MEMBER", "async fn f(&self) -> Result<([(A, B); 1], String)>;", "Download"),
        ("MEMBER", "pub async fn f(&self) -> Result<()>;", "remove `pub`"),
        ("MEMBER", "async fn f(&self, a: ()) -> Result<()>;", "remove the parameter"),
        ("MEMBER", "async fn f(&self, payload: String) -> Result<()>;", "#[body(text)]"),
        ("MEMBER", "async fn f(&self, form: InForm) -> Result<()>;", "urlencoded"),
        ("MEMBER", "async fn f(&self, form: In) -> Result<()>;", ""),
        ("ITEM", "#[derive(utoipa::OpenApi)] struct Doc;", "utoipa's document"),
        ("ITEM", "#[actix_web::get(\"/a\")] async fn a() {}", "in the trait"),
        ("MEMBER", "async fn f(&self, user_agent: String) -> Result<()>;", "#[header]"),
        ("MEMBER", "async fn f(&self, a: prost::alloc::string::String) -> Result<()>;", "plain name"),
        ("MEMBER", "async fn f(&self) -> Result<()> { Ok(()) }", "move a helper"),
        ("MEMBER", "#[get(\"/{a}*\")] async fn f(&self, a: u8) -> Result<()>;", "{*name}"),
        ("MEMBER", "#[get(\"/{id}\")] async fn f(&self, book: u8) -> Result<()>;", "rename the parameter"),
        ("MEMBER", "/// GET /books\nasync fn f(&self) -> Result<()>;", "`POST /f`"),
        ("MEMBER", "/// GET /f?a=1\nasync fn get_f(&self) -> Result<()>;", ""),
        ("VARIANT", "Json(#[from] JsonRejection),", "`#[invalid(422)]`"),
        ("MEMBER", "async fn f(&self) -> Result<Vec<u8>>;", "sent as JSON"),
        ("MEMBER", "async fn get_csv(&self) -> Result<String>;", "sent as JSON"),
        ("MEMBER", "async fn get_name(&self) -> Result<String>;", ""),
        ("DERIVE", "#[derive(IntoParams)]", "`#[query]`"),
        ("VARIANT", "Http(StatusCode),", "sent as a 500"),
        ("ITEM", "impl A { #[get(\"/a\")] async fn a(&self) {} }", "in the trait"),
        ("ITEM", "fn plain() { Err(Own::A) } impl IntoResponse for Own {}", "as the method's error"),
        ("ITEM", "fn plain() { Err(Own::A { id }) } #[derive(Debug, Problem)] pub enum Own {}", "as the method's error"),
        ("ITEM", "fn helper() { Err(Own::A) } #[derive(Debug, Problem)] pub enum Own {}", ""),
        ("MEMBER", "async fn f(&self, #[garde(range(min = 1, text = \"a\"))] a: u8) -> Result<()>;", "aren't supported"),
        ("MEMBER", "async fn GetBook(&self) -> Result<()>;", "snake case"),
        ("MEMBER", "async fn f(&self) -> Result<()> where Self: Sized;", "move a helper"),
        ("MEMBER", "#[get(PATH)]", "string literal"),
        ("PATTERN", "#[query] id: u8", "in the trait"),
        ("MEMBER", "#[doc(hidden)]", "`#[hidden]`"),
        ("PATTERN", "Path(id): Path<u8>", "the trait's parameter"),
        ("ITEM", "fn helper() -> anyhow::Result<()> { Err(Error::not_found(1).into()) }", "loses its status"),
        ("ITEM", "impl T for B { async fn n(&self) { dropped().ok(); let _ = dropped(); if let Ok(a) = dropped().map(f) {} } } fn dropped() -> anyhow::Result<()> { Err(Error::not_found(1).into()) }", ""),
        ("ITEM", "impl T for B { async fn n(&self) { f(passed()?).ok(); } } fn passed() -> anyhow::Result<()> { Err(Error::not_found(1).into()) }", "loses its status"),
        ("BODY", "Err(anyhow!(Error::not_found(1)).into())", "loses its status"),
        ("BODY", "let a = Status::not_found(1);", "Error::not_found"),
        ("HANDLER", "#[axum::debug_handler]", "axum's handlers"),
        ("HANDLER", "#[tracing::instrument]", ""),
        ("BODY", "Err(Status::not_found(1))?", "Error::not_found"),
        ("BODY", "a.map_err(error::ErrorBadRequest)", "Error::not_found"),
        ("BODY", "Err(Error::new(StatusCode::GONE.as_u16(), 1))", ""),
        ("BODY", "Ok(Json(a))", "the plain value"),
        ("BODY", "eyre::bail!(1)", "eyre!("),
    ];

    #[test]
    fn each_kind_of_habit_gets_its_cure_and_correct_code_gets_nothing() {
        const SOURCE: &str = "ABOVE #[doudou_rt::service] pub trait T {
            MEMBER async fn m(&self, a: In) -> Result<Out, E>; async fn n(&self) -> Result<()>; }
            DERIVE #[derive(Serialize, Deserialize, ToSchema)] pub struct In { FIELD a: u8 }
            pub struct Out {} pub struct InForm {} pub enum E {
            VARIANT Other }
            impl T for A { HANDLER async fn m(&self, a: In) { helper(); BODY }
            async fn n(&self, PATTERN) { plain() } } ITEM";
        for (place, code, text) in KINDS {
            let source =
                KINDS.iter().fold(SOURCE.replace(place, code), |all, kind| all.replace(kind.0, ""));
            let dir = tempfile::tempdir().unwrap();
            let out = tempfile::tempdir().unwrap();
            std::fs::write(dir.path().join("svc.rs"), source).unwrap();
            let builder = crate::configure().root(dir.path()).out_dir(out.path());
            let all = builder.try_compile("svc.rs").map_or_else(
                |error| error.to_string(),
                |compiled| compiled.diagnostics.to_string(),
            );
            assert_eq!(all.matches("-->").count(), usize::from(!text.is_empty()), "{code}\n{all}");
            assert!(all.contains(text), "{code}\n{all}");
        }
    }

    #[test]
    fn the_manual_has_every_habit() {
        const BEGIN: &str = "<!-- habits: written by a test from the table in the source -->\n";
        const END: &str = "<!-- /habits -->";
        let mut tables = String::new();
        for (heading, habits) in HABITS {
            tables += &format!("## {heading}\n\n| If you wrote | In doudou |\n|---|---|\n");
            for habit in *habits {
                tables += &format!("| {} | {} |\n", habit.theirs, habit.cure.replace('|', "\\|"));
            }
            tables.push('\n');
        }
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/guides/from-axum.md");
        let page = std::fs::read_to_string(path).unwrap();
        let (before, rest) = page.split_once(BEGIN).unwrap();
        let (written, after) = rest.split_once(END).unwrap();
        if written != tables {
            assert!(std::env::var_os("DOUDOU_BLESS").is_some(), "DOUDOU_BLESS=1 writes the tables");
            std::fs::write(path, format!("{before}{BEGIN}{tables}{END}{after}")).unwrap();
        }
    }
}
