//! The habits of other frameworks, with their cures. Diagnostics and the manual both use this table.

use std::fmt::Display;

use quote::ToTokens;

use super::finding::Finding;

pub(super) struct Habit {
    /// The code in the other framework, for the manual.
    #[cfg_attr(not(test), expect(dead_code))]
    theirs: &'static str,
    /// The names that reveal it, separated by spaces. That of an attribute starts with `#`.
    names: &'static str,
    /// The rest of a sentence that starts with the name.
    pub(super) problem: &'static str,
    pub(super) cure: &'static str,
}

/// The first words of the crates whose types the table names.
const CRATES: &str =
    "actix anyhow axum color doudou eyre futures http hyper prost sea sqlx tokio tonic tower";

/// The habits under their headings in the manual.
#[rustfmt::skip]
const HABITS: &[(&str, &[Habit])] = &[
    ("Handlers", &[
        Habit { theirs: "`Router::new().route(\"/users/{id}\", get(user))`", names: "", problem: "",
            cure: "put `#[get(\"/users/{id}\")]` on a method of the `#[service]` trait" },
        Habit { theirs: "`Json<T>`", names: "Json",
            problem: "is a wrapper of another framework",
            cure: "write the inner type: a struct is the JSON body, and a `Result<T>` is sent as JSON" },
        Habit { theirs: "`Path(id): Path<u64>`", names: "Path",
            problem: "is an extractor",
            cure: "take `id: u64` for each `{id}` in the route" },
        Habit { theirs: "`Query<T>`", names: "Query OptionalQuery RawQuery",
            problem: "is an extractor",
            cure: "take the struct with `#[query]`, or one parameter for each value" },
        Habit { theirs: "`Form<T>`", names: "Form RawForm",
            problem: "is an extractor",
            cure: "take the struct with `#[body(media_type = \"application/x-www-form-urlencoded\")]`, or one `#[form]` parameter per field" },
        Habit { theirs: "`Multipart`", names: "Multipart MultipartForm TypedMultipart TempFile",
            problem: "is an extractor",
            cure: "take a `doudou_rt::Upload` for each file; the other parameters become parts of the form" },
        Habit { theirs: "`HeaderMap`, `TypedHeader<T>`", names: "HeaderMap HeaderValue Header TypedHeader MetadataMap Host",
            problem: "holds raw headers",
            cure: "take `#[header] user_agent: String`, or a `Context` for `context.headers()`; a result struct has `#[header]` fields" },
        Habit { theirs: "`CookieJar`", names: "Cookie Cookies CookieJar PrivateCookieJar SignedCookieJar",
            problem: "holds raw cookies",
            cure: "take `#[cookie] theme: Option<String>`; to set one, give a result struct `#[header] set_cookie: String`" },
        Habit { theirs: "`State<T>`, `web::Data<T>`", names: "AppState State Data ThinData",
            problem: "is the server's state, not data of a request",
            cure: "make it a field of the type that implements the service, and use `self`" },
        Habit { theirs: "`Extension<T>`", names: "Extension Extensions ReqData",
            problem: "is an extractor",
            cure: "keep state in a field of the implementation; for the caller, use `#[security(bearer)]` and take a `Context<Claims>`" },
        Habit { theirs: "`claims: Claims`, `impl FromRequestParts`", names: "Claims Session Identity BearerAuth BasicAuth",
            problem: "describes the caller",
            cure: "put `#[security(bearer)]` on the method, take `context: Context<Claims>` first, and call `context.principal()`" },
        Habit { theirs: "`Request`, `HttpRequest`, `ConnectInfo`", names: "Request HttpRequest Parts Method Uri OriginalUri MatchedPath ConnectInfo ConnectionInfo",
            problem: "is a part of the raw request",
            cure: "take `context: doudou_rt::Context` as the first parameter" },
        Habit { theirs: "`Body`, `web::Payload`", names: "Body Payload",
            problem: "is a raw body",
            cure: "take `#[body(bytes)] data: Vec<u8>` or an `Upload`, or return a `Download`" },
        Habit { theirs: "`body: String`", names: "String",
            problem: "is one named field here, not the whole body",
            cure: "write `#[body(text)] body: String`, or `#[body(bytes)] body: Vec<u8>`" },
        Habit { theirs: "`Result<Json<T>, JsonRejection>`", names: "JsonRejection QueryRejection",
            problem: "is a rejection of another framework",
            cure: "take the plain type; `#[invalid(422)]` and `#[errors(MyError)]` on the trait set the response to an invalid request" },
        Habit { theirs: "`WebSocketUpgrade`", names: "WebSocketUpgrade WebSocket",
            problem: "needs a handler of its own framework",
            cure: "keep the axum route, and pass its router to `Server::fallback`" },
    ]),
    ("Responses and errors", &[
        Habit { theirs: "`impl IntoResponse`, `HttpResponse`", names: "IntoResponse Responder Response HttpResponse",
            problem: "is a response without a schema",
            cure: "return `Result<T>` with the body's type; a result struct adds headers, and a result enum has several statuses" },
        Habit { theirs: "`StatusCode`, `(StatusCode, Json<T>)`", names: "StatusCode NoContent",
            problem: "is a status that the document can't know",
            cure: "return `Result<T>` or `Result<()>`, with `#[status(201)]` on the method or on each variant of a result enum" },
        Habit { theirs: "`Html<String>`", names: "Html",
            problem: "is a response of another framework",
            cure: "return a `struct Page(#[body(text, media_type = \"text/html\")] pub String)` that derives `doudou_rt::Schema`" },
        Habit { theirs: "`Redirect`", names: "Redirect",
            problem: "is a response of another framework",
            cure: "put `#[status(303)]` on the method, and return a struct with `#[header] pub location: String`" },
        Habit { theirs: "`NamedFile`", names: "NamedFile Attachment FileStream",
            problem: "is a response of another framework",
            cure: "return `Result<doudou_rt::Download>`" },
        Habit { theirs: "`Sse<S>`, tonic's `type WatchStream`", names: "Sse Stream BoxStream ReceiverStream Streaming",
            problem: "is a stream of another library",
            cure: "return `Result<doudou_rt::EventStream<T>>`; a request can't be a stream, so take a `Vec<T>`" },
        Habit { theirs: "`type AppResult<T> = Result<T, AppError>`", names: "", problem: "",
            cure: "keep it" },
        Habit { theirs: "`anyhow::Result<T>`, `Result<T, StatusCode>`, `tonic::Status`", names: "Result Error Report Status",
            problem: "is an error of another library",
            cure: "return `doudou_rt::Result<T>`: `?` converts any error, and `Error::not_found(\"…\")` has a status; or write an enum with a `#[status]` on each variant" },
        Habit { theirs: "`bail!(\"…\")`, `ensure!(…)`", names: "bail ensure",
            problem: "returns anyhow's error without converting it",
            cure: "write `return Err(anyhow!(\"…\").into())`, or an error with a status, such as `Error::not_found(\"…\")`" },
        Habit { theirs: "`impl IntoResponse for AppError`, `impl ResponseError`", names: "ResponseError",
            problem: "isn't used by the service, so each of these errors is a 500",
            cure: "derive `doudou_rt::Problem`, and put `#[status(404)]` on each variant that callers may see" },
        Habit { theirs: "`prost_types::Timestamp`, `prost_types::Duration`", names: "prost::Timestamp prost::Duration prost::Any prost::Struct prost::Value",
            problem: "doesn't implement serde's traits",
            cure: "write `chrono::DateTime<Utc>`, `std::time::Duration` or `serde_json::Value`" },
        Habit { theirs: "tonic's `Request<T>` and `Response<T>`", names: "tonic::Request tonic::Response",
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
        Habit { theirs: "`#[debug_handler]`", names: "#debug_handler",
            problem: "is for axum's handlers",
            cure: "remove it" },
        Habit { theirs: "`#[actix_web::get(\"/users\")]`, `#[route]`", names: "#route #routes #get #post #put #patch #delete #head",
            problem: "declares no route of the service",
            cure: "write `#[get(\"/users\")]` or the like, without a crate's name, on the method in the trait" },
        Habit { theirs: "`#[get(\"/users\", wrap = \"Auth\")]`, `route_layer`", names: "wrap",
            problem: "takes only a path",
            cure: "write `#[security(bearer)]` for authentication, and add other middleware with `Server::layer`" },
        Habit { theirs: "`Router::nest`, `#[scope(\"/api\")]`", names: "#scope #nest #prefix",
            problem: "adds no prefix to the routes",
            cure: "write the prefix in each route, or set `GDD_ROUTE_ROOT_PATH`" },
        Habit { theirs: "`#[automock]`", names: "#automock",
            problem: "would run before `#[service]` has removed its attributes",
            cure: "remove it: `.mock(true)` in build.rs generates a mock" },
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
        Habit { theirs: "`#[utoipa::path(…)]`", names: "#path #openapi",
            problem: "isn't read, because the document comes from the trait",
            cure: "remove it, and write `#[get(\"/users\")]`, `#[tag(\"users\")]`, `#[status(201)]` and a doc comment" },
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
        Habit { theirs: "`State<PgPool>`", names: "Db Pool PgPool MySqlPool SqlitePool AnyPool PoolConnection PgConnection MySqlConnection SqliteConnection DatabaseConnection",
            problem: "is a handle of a database, not data of a request",
            cure: "keep a `Db` in a field of the type that implements the service, and use `self.db`" },
        Habit { theirs: "`pool.begin()`, `tx.commit()`", names: "Transaction",
            problem: "is a handle of a database, not data of a request",
            cure: "call `self.db.transaction(async |db| { … })` in the method; `Ok` commits" },
        Habit { theirs: "`sqlx::query(sql).bind(id).execute(&pool)`", names: "", problem: "",
            cure: "call `db.execute(sql, (id,))`; for sqlx's own functions, `db.sqlx()` lends a connection" },
        Habit { theirs: "`query_as(sql).bind(id).fetch_all(&pool)`", names: "", problem: "",
            cure: "call `db.query(sql, (id,))`, or without SQL `db.list(user::ID.eq(id))`" },
        Habit { theirs: "`PgRow`, `#[derive(FromRow)]`", names: "PgRow MySqlRow SqliteRow PgQueryResult MySqlQueryResult SqliteQueryResult",
            problem: "is a raw result of a query",
            cure: "write a struct that derives serde's traits, and `doudou_rt::Table` if it is a table" },
        Habit { theirs: "`sqlx::migrate!()`", names: "", problem: "",
            cure: "call `db.sync(dao::TABLES)`, which derives the schema migration from the structs" },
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
        all.find(|habit| habit.names.split_whitespace().any(|own| own == name))
    }

    /// Returns a habit that the table is known to have.
    pub(super) fn named(name: &str) -> &'static Self {
        Self::find(name).expect("the table of habits has this name")
    }

    /// Returns the habit that the full path of a foreign type reveals.
    pub(super) fn of_path(path: &str) -> Option<&'static Self> {
        let family = path.split([':', '_']).next()?;
        let (_, name) = path.rsplit_once("::")?;
        CRATES.split(' ').find(|known| *known == family)?;
        Self::find(&format!("{family}::{name}")).or_else(|| Self::find(name))
    }

    /// Returns the habit that a tuple, a reference or a trait in a signature reveals.
    pub(super) fn of_syntax(ty: &syn::Type) -> Option<&'static Self> {
        let words = super::inspect::words(ty);
        let telling = "StatusCode HeaderMap IntoResponse Responder Stream Db PgPool MySqlPool SqlitePool Pool PgConnection MySqlConnection SqliteConnection AppState Claims Multipart Transaction HttpRequest JsonRejection QueryRejection";
        telling.split(' ').find(|name| words.contains(*name)).and_then(Self::find)
    }

    pub(super) fn finding(&self, tokens: &impl ToTokens, name: impl Display) -> Finding {
        Finding::over(tokens, format!("`{name}` {}", self.problem), "").with_help(self.cure)
    }
}

#[cfg(test)]
mod tests {
    use super::HABITS;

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
