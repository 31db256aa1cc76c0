//! Each habit of another framework works, or gets a message at its line that names the cure.

use doudou_build::Severity::{self, Error, Warning};
use doudou_build::configure;

use crate::language::severity::diagnostics_of;

const TAKES: &str = "async fn m(&self, s: S) -> Result<()>;";
const PAIR: &str = "async fn m(&self, from: u8, to: u8) -> Result<()>;";

/// The trait's items, other items, the severity, and a part of the message. `§` marks its line.
#[rustfmt::skip]
const HABITS: &[(&str, &str, Severity, &str)] = &[
    ("§async fn m(&self, a: axum::Json<u8>) -> Result<()>;", "", Error, "write the inner type"),
    ("§async fn m(&self, Query(a): Query<S>) -> Result<()>;", "", Error, "`#[query]`"),
    ("#[get(\"/{a}/{b}\")] §async fn m(&self, p: web::Path<(u8, u8)>) -> Result<()>;", "", Error, "for each `{id}`"),
    ("§async fn m(&self, a: web::Data<S>) -> Result<()>;", "use actix_web::web;", Error, "make it a field"),
    ("§async fn m(&self, a: axum::http::HeaderMap) -> Result<()>;", "", Error, "`context.headers()`"),
    ("§async fn m(&self, a: doudou_rt::db::Db) -> Result<()>;", "", Error, "`self.db`"),
    ("§async fn m(&self, a: &sqlx::PgPool) -> Result<()>;", "", Error, "`self.db`"),
    ("§async fn m(&self, a: tonic::Request<u8>) -> Result<()>;", "", Error, "`.proto(…)`"),
    ("§type WatchStream;", "", Error, "EventStream"),
    ("§async fn m(&self) -> Result<Self::S>;", "", Error, "an associated type"),
    ("§#[get(\"/\", wrap = \"A\")] async fn m(&self) -> Result<()>;", "", Error, "takes only a path"),
    ("async fn m(&self) -> Result<S>;", "§pub type S = std::pin::Pin<Box<dyn Stream>>;", Error, "EventStream"),
    (TAKES, "pub struct S { §a: prost_types::Timestamp }", Error, "DateTime<Utc>"),
    (TAKES, "pub struct S { §a: std::sync::Mutex<u8> }", Error, "if it is state"),
    ("§async fn m(&self, a: Result<Json<S>, JsonRejection>) -> Result<()>;", "", Error, "`#[invalid(422)]`"),
    ("§async fn m(&self, a: &mut sqlx::Transaction) -> Result<()>;", "", Error, "`Ok` commits"),
    ("§crud!(User);", "", Error, "without a macro"),
    ("§async fn m(&self) -> impl IntoResponse;", "", Error, "a result enum"),
    ("§async fn m(&self) -> axum::response::Redirect;", "", Error, "`#[status(303)]`"),
    ("§async fn m(&self) -> Result<(StatusCode, u8)>;", "", Error, "`#[status(201)]`"),
    ("§async fn m(&self) -> Result<u8, tonic::Status>;", "", Error, "`doudou_rt::Result<T>`"),
    ("§async fn m(&self) -> Result<u8>;", "use anyhow::Result;", Warning, "`?` converts"),
    ("§async fn m(&self) -> A<u8>;", "pub type A<T> = B<T>; pub type B<T> = A<T>;", Error, "doesn't return"),
    ("§async fn m(&self, a: time::Date) -> Result<()>;", "", Error, "--features serde-human-readable"),
    ("§async fn patch_user(&self) -> Result<()>;", "", Warning, "`#[patch("),
    ("§async fn m(&self, body: String) -> Result<()>;", "", Warning, "`#[body(text)]"),
    ("§#[utoipa::path(get)] async fn m(&self) -> Result<()>;", "", Warning, "remove it"),
    ("§#[tracing::instrument] async fn m(&self) -> Result<()>;", "", Warning, "move it"),
    ("§async fn get_m(&self, c: Claims) -> Result<()>;", "pub struct Claims {}", Warning, "`context: Context<Claims>`"),
    ("#[security(bearer)] §async fn m(&self, c: doudou_rt::Context<S>, s: Option<S>) -> Result<()>;", "pub struct S {}", Warning, "any `S`"),
    ("#[security(bearer)] §async fn m(&self, s: S) -> Result<()>;", "pub struct S {} impl A for B { type Principal = S; }", Warning, "any `S`"),
    ("§async fn m(&self, s: S) -> Result<()>;", "pub struct S {} impl<A> FromRequestParts<A> for S {}", Warning, "any `S`"),
    ("async fn m(&self) -> Result<(), E>;", "§pub enum E { A } impl IntoResponse for E {}", Warning, "`#[status(404)]`"),
    ("async fn m(&self) -> Result<S>;", "pub struct S { §#[header] pub expires: chrono::DateTime<chrono::Utc> }", Warning, "HttpDate"),
    (TAKES, "pub struct S { a: Vec<U> } pub struct U { §#[validate(email)] a: String }", Warning, "`garde::Validate`"),
    (TAKES, "pub struct S { §#[schema(example = 2, minimum = 1)] a: u8 }", Warning, "`#[garde(…)]`"),
    (TAKES, "pub struct S { §a: sqlx::types::Json<u8> }", Error, "`#[sqlx(json)]`"),
    (PAIR, "impl T for A { §async fn m(&self, _to: u8, from: u8) {} }", Warning, "`_to` gets the value of `from`"),
    (PAIR, "§#[async_trait] impl T for A { async fn m(&self, a: u8, b: u8) {} }", Warning, "plain `async fn`"),
    (PAIR, "impl T for A { §#[get(\"/\")] async fn m(&self, a: u8, b: u8) {} }", Warning, "in the trait"),
];

fn service(methods: &str, items: &str) -> String {
    format!("#[doudou_rt::service] pub trait T {{ {methods} }}\n{items}")
}

#[test]
fn a_habit_gets_one_message_with_its_line_and_cure() {
    let inside = HABITS
        .iter()
        .map(|(methods, items, severity, text)| (service(methods, items), *severity, *text));
    let plain = service(PAIR, "");
    let around = [
        (format!("§#[async_trait::async_trait] {plain}"), Warning, "plain `async fn`"),
        (format!("§declare! {{ {plain} }}"), Error, "without a macro"),
        (
            format!("trait U {{ {PAIR} }} {}", plain.replace("T {", "T: §U {")),
            Warning,
            "doesn't serve",
        ),
    ];
    for (source, severity, text) in inside.chain(around) {
        let all = diagnostics_of(configure(), &source.replace('§', "\n"));
        let [found] = all.iter().collect::<Vec<_>>()[..] else { panic!("{source}\n{all}") };
        let line = source.split_once('§').unwrap().0.matches('\n').count() + 2;
        assert!(all.locate(found.primary.0).contains(&format!(":{line}:")), "{all}");
        assert!(found.severity == severity && all.to_string().contains(text), "{all}");
    }
}

#[test]
fn a_habit_that_works_gives_the_same_document_as_our_own_spelling() {
    const ITEMS: &str =
        "pub enum E { #[status(404)] A } pub struct Claims {} use doudou_rt::Result as Res;
        mod m { pub type App<T = (), F = super::E> = Result<T, F>; pub type Many<U> = App<Vec<U>>; }
        pub type Flipped<F, T> = m::App<T, F>;";
    let document = |signature: &str, items: &str| {
        let source = service(&format!("async fn m(&self{signature};"), items);
        crate::language::generate(configure(), &source).unwrap_or_else(|found| panic!("{found}"))
    };
    for (theirs, ours) in [
        (") -> m::App", ") -> Result<(), E>"),
        (") -> m::Many<i8>", ") -> Result<Vec<i8>, E>"),
        (") -> Flipped<E, u8>", ") -> Result<u8, E>"),
        (", #[body] a: Claims) -> Res<u8>", ", #[body] a: Claims) -> Result<u8>"),
        (", a: sqlx::types::Uuid) -> Result<()>", ", a: uuid::Uuid) -> Result<()>"),
        (", a: axum::body::Bytes) -> Result<()>", ", a: bytes::Bytes) -> Result<()>"),
    ] {
        assert_eq!(document(theirs, ITEMS), document(ours, ITEMS), "{theirs}");
    }
    let [theirs, ours] = ["schema(example = json!([7]))", "example([7])"].map(|attribute| {
        document(") -> Result<S>", &format!("pub struct S {{ #[{attribute}] a: Vec<u8> }}"))
    });
    assert_eq!(theirs, ours);
}
