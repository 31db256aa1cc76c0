//! Mistakes that a released version built are warnings, and their services behave as they did.
#![allow(unreachable_pub, reason = "the services are written as in a library")]

pub mod alone;
mod options;
#[allow(dead_code, clippy::all, reason = "mistakes on purpose")]
pub mod svc;

doudou_rt::include_service!(mod api, "released_svc");
doudou_rt::include_service!(mod alone_api, "released_alone");

use std::collections::{BTreeMap, BTreeSet};

use doudou_rt::{Authenticate, Caller, Credentials, Result, Service, testing};
use http_body_util::BodyExt;
use serde_json::Number;

use self::svc::{
    Account, Checked, Contextual, Data, Failure, Headers, Key, Note, Outer, Repeated, Shape,
    Strict, Undived, Within,
};

struct Handlers;

#[rustfmt::skip]
impl svc::Mistakes for Handlers {
    async fn put_note(&self, note: Note) -> Result<Note> { Ok(note) }
    async fn put_account(&self, it: Account) -> Result<Account> { Ok(Account { id: 7, ..it }) }
    async fn put_length(&self, length: u8, _: Note) -> Result<u8> { Ok(length) }
    async fn get_names(&self, a: Option<u8>, b: Option<u8>) -> Result<u8> { Ok(a.or(b).unwrap_or(7)) }
    async fn get_headers(&self) -> Result<Headers> {
        Ok(Headers { content_length: 1, größe: None, number: 3.into(), body: 7 })
    }
    async fn head(&self) -> Result<u8> { Ok(7) }
    async fn literal(&self, id: u8) -> Result<u8> { Ok(id) }
    async fn get_failure(&self) -> Result<(), Failure> {
        Err(Failure::Gone { id: 17, secret: 1, number: 2 })
    }
    async fn put_data(&self, data: Data) -> Result<Data> { Ok(data) }
    async fn put_shape(&self, shape: Shape) -> Result<Repeated> { Ok(Repeated { size: 1, shape }) }
    async fn get_rules(&self, _: Option<u8>, word: String) -> Result<String> { Ok(word) }
    async fn put_keys(&self, keys: BTreeMap<Key, u8>) -> Result<usize> { Ok(keys.len()) }
    async fn put_outer(&self, outer: Outer) -> Result<u8> { Ok(outer.checked.n) }
    async fn put_undived(&self, undived: Undived) -> Result<u8> { Ok(undived.checked.n) }
    async fn put_numbered(&self, all: BTreeMap<u8, Checked>) -> Result<usize> { Ok(all.len()) }
    async fn put_contextual(&self, contextual: Contextual) -> Result<u8> { Ok(contextual.n) }
    async fn get_number(&self, n: Option<Number>, it: Within) -> Result<bool> { Ok(n == it.m) }
    async fn get_strict(&self, strict: Strict) -> Result<u8> { Ok(strict.n) }
}

#[rustfmt::skip]
impl alone::Alone for Handlers {
    async fn elsewhere(&self, id: u8) -> Result<u8> { Ok(id) }
    async fn get_set(&self) -> Result<BTreeSet<alone::Unordered>> { Ok(BTreeSet::new()) }
    async fn get_word(&self, word: alone::Word) -> Result<alone::Word> { Ok(word) }
}

impl Authenticate for Handlers {
    type Principal = ();

    async fn authenticate(&self, _: Credentials<'_>, _: &Caller<'_>) -> Result<()> {
        Ok(())
    }
}

/// A request line, its JSON body, and the status and a part of the response.
#[rustfmt::skip]
const REQUESTS: &[(&str, &str, u16, &str)] = &[
    ("PUT /note", r#"{"title":null}"#, 200, r#"{"title":null}"#),
    ("PUT /account", r#"{"password":"x"}"#, 200, r#"{"id":7}"#),
    ("PUT /length", "{}", 200, "2"),
    ("GET /names", "", 200, "7"),
    ("GET /headers", "", 200, "7"),
    ("HEAD /head", "", 200, ""),
    ("GET /literal/:id/*rest/%3Ca%3E/%5Bb%5D?id=7", "", 200, "7"),
    ("GET /failure", "", 410, r#""id":17,"number":2"#),
    ("PUT /data", r#"{"kind":"Key","key":7}"#, 200, r#"{"kind":"Key","key":7}"#),
    ("PUT /shape", r#"{"kind":"Circle","size":2}"#, 200, r#"{"size":1,"kind":"Circle","size":2}"#),
    ("GET /rules?word=aa", "", 200, "aa"),
    ("GET /rules?word=aaa", "", 400, "length"),
    ("GET /rules?word=aa&never=5", "", 400, "never"),
    ("PUT /keys", r#"{"a":1}"#, 200, "1"),
    ("PUT /outer", r#"{"checked":{"n":7}}"#, 200, "7"),
    ("PUT /undived", r#"{"checked":{"n":7}}"#, 200, "7"),
    ("PUT /numbered", r#"{"1":{"n":7}}"#, 200, "1"),
    ("PUT /contextual", r#"{"n":7}"#, 200, "7"),
    ("GET /number", "", 200, "true"),
    ("GET /strict?%6Bey=k&n=7", "", 200, "7"),
    ("GET /strict?key=k&n=7&keys=1", "", 400, "keys"),
    ("GET /elsewhere/1?id=7", "", 200, "7"),
    ("GET /set", "", 200, "[]"),
    ("GET /word?word=a", "", 200, "a"),
];

#[tokio::test]
async fn each_mistaken_method_serves_a_request() {
    let services =
        (api::MistakesServer::new(Handlers, Handlers), alone_api::AloneServer::new(Handlers));
    for &(line, body, status, expected) in REQUESTS {
        let (method, uri) = line.split_once(' ').unwrap();
        let request = http::Request::builder().method(method).uri(uri);
        let request = request.header("content-type", "application/json");
        let request = request.header("content-length", body.len()).body(body.to_owned().into());
        let response = services.clone().call(request.unwrap()).await;
        let (head, body) = response.into_parts();
        let text = String::from_utf8(body.collect().await.unwrap().to_bytes().into()).unwrap();
        assert!(head.status == status && text.contains(expected), "{line}: {head:?} {text}");
    }
}

#[tokio::test]
async fn the_client_of_a_mistaken_service_works() {
    let server = api::MistakesServer::new(Handlers, Handlers);
    let client = api::MistakesClient::from(testing::client(server));
    let title = Some(Some("a".to_owned()));
    assert_eq!(client.put_note(Note { title: title.clone() }).await.unwrap().title, title);
    assert_eq!(client.literal(7).await.unwrap(), 7);
    assert_eq!(client.with_api_key("k").get_strict(Strict { n: 7 }).await.unwrap(), 7);
}

#[rustfmt::skip]
const WARNINGS: [(&str, &[&str]); 2] = [
    ("svc", &[
        "the header `content-length` is set automatically from the body",
        "`größe` isn't a valid header name",
        "`süß` isn't a valid cookie name",
        "an answer to HEAD has no body",
        "`:id` matches only this very text",
        "no value satisfies this rule: `min` is greater than `max`",
        "invalid pattern: a quantifier has nothing to repeat",
        "`char` of this `length` is invalid and has no effect",
        "`min` of this `length` is invalid and has no effect",
        "this counts bytes, which JSON Schema can't express",
        "the rules of a map's keys are never checked",
        "garde can't check the values of a map with this key type",
        "the rules of this type are checked only if `Limits` has `Default`",
        "a `serde_json::Number` can't be read from text: a request with one gets a 400",
        "`#[schema]` declares the type `array`, but serde writes this value as `string`",
        "`password` has `skip_serializing`: the generated client could never send it",
        "`id` has `skip_deserializing`: the generated client would lose its value",
        "the header `content-length` is set automatically from the body",
        "`größe` isn't a valid header name",
        "a client can't read a `serde_json::Number` from a header",
        "this attribute has no effect on the fields of an error",
        "this attribute isn't supported on the fields of an error",
        "the status of `Gone` is always 410",
        "a variant without `#[status]` sends no body or headers of its own",
        "`#[status]` has no meaning here",
        "`Fingerprint` implements serde's traits by hand: its schema is unknown",
        "two fields are called `size` on the wire",
        "the rules of `Outer` are never checked",
        "the rules of the type of `checked` are never checked",
        "a `serde_json::Number` can't be read from text: a request with one gets a 400",
    ]),
    ("alone", &[
        "`id` is in the path, but its attribute puts it elsewhere",
        "a `BTreeSet` needs `Ord` for this type",
        "the pattern that build.rs gives for `Word` is not a regular expression",
        "the pattern that build.rs gives for `Word` is not a regular expression",
    ]),
];

#[test]
fn each_mistake_is_named_in_a_warning() {
    for (name, expected) in WARNINGS {
        let out = tempfile::tempdir().unwrap();
        let output = options::builder(name).out_dir(out.path()).try_compile(format!("{name}.rs"));
        let output = output.unwrap();
        let mut found: Vec<_> = output.warnings().map(|warning| &*warning.message).collect();
        // These services have one guarded method among public ones.
        found.retain(|message| !message.contains("has no `#[security]`, unlike"));
        let is_named = found.iter().zip(expected).all(|(found, part)| found.contains(part));
        assert!(is_named && found.len() == expected.len(), "{found:#?}");
    }
}
