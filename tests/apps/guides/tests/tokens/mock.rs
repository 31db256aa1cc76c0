//! A provider on loopback that serves the documents which a test gives it.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock, Mutex};

use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD as BASE64;
use doudou_rt::Jwt;
use jsonwebtoken::jwk::Jwk;
use jsonwebtoken::{Algorithm, EncodingKey};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;

use crate::tokens::own::key_pair;

pub(crate) const METADATA: &str = "/.well-known/openid-configuration";

/// Adds the members of `changes` to an object. Null removes one.
pub(crate) fn merged(mut object: Value, changes: &Value) -> Value {
    let members = object.as_object_mut().unwrap();
    members.extend(changes.as_object().unwrap().clone());
    members.retain(|_, value| !value.is_null());
    object
}

pub(crate) struct Mock {
    pub(crate) url: String,
    key: (Algorithm, EncodingKey),
    /// For each target, the text that the request's head must have, and the body.
    documents: Arc<Mutex<BTreeMap<String, (String, Value)>>>,
}

impl Mock {
    pub(crate) async fn start() -> Self {
        static PEM: LazyLock<String> = LazyLock::new(|| key_pair("RSA").0);
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let key = (Algorithm::RS256, EncodingKey::from_rsa_pem(PEM.as_bytes()).unwrap());
        let mock = Self { url, key, documents: Arc::default() };
        mock.describe(&mock.url);
        mock.publish(json!([mock.jwk()]));
        let documents = mock.documents.clone();
        tokio::spawn(async move {
            while let Ok((socket, _)) = listener.accept().await {
                let mut socket = BufReader::new(socket);
                let mut head = String::new();
                while socket.read_line(&mut head).await.is_ok_and(|length| length > 2) {}
                let target = head.split(' ').nth(1).unwrap_or_default();
                let response = match documents.lock().unwrap().get(target) {
                    Some((needed, body)) if head.contains(needed) => {
                        format!("200 OK\r\n\r\n{body}")
                    }
                    _ => "404 Not Found\r\n\r\n".to_owned(),
                };
                let _ = socket.write_all(format!("HTTP/1.0 {response}").as_bytes()).await;
            }
        });
        mock
    }

    pub(crate) fn serve(&self, target: &str, needed: &str, body: Value) {
        self.documents.lock().unwrap().insert(target.to_owned(), (needed.to_owned(), body));
    }

    pub(crate) fn describe(&self, issuer: &str) {
        let keys = format!("{}/keys", self.url);
        self.serve(METADATA, "", json!({ "issuer": issuer, "jwks_uri": keys }));
    }

    pub(crate) fn publish(&self, keys: Value) {
        self.serve("/keys", "application/jwk-set+json", Value::from_iter([("keys", keys)]));
    }

    /// Replaces the key by one of Ed25519 with the same id.
    pub(crate) fn replace_key(&mut self) {
        let pem = key_pair("ed25519").0;
        self.key = (Algorithm::EdDSA, EncodingKey::from_ed_pem(pem.as_bytes()).unwrap());
        self.publish(json!([self.jwk()]));
    }

    pub(crate) fn jwk(&self) -> Value {
        let jwk = Jwk::from_encoding_key(&self.key.1, self.key.0).unwrap();
        merged(json!(jwk), &json!({ "kid": "one" }))
    }

    pub(crate) fn sign(&self, header: &Value, claims: &Value) -> String {
        let (algorithm, key) = &self.key;
        let header = merged(json!({ "alg": algorithm, "kid": "one", "typ": "JWT" }), header);
        let exp = jsonwebtoken::get_current_timestamp() + 3600;
        let usual = json!({ "iss": self.url, "aud": "api", "sub": "ada", "exp": exp });
        let parts = [header, merged(usual, claims)].map(|part| BASE64.encode(part.to_string()));
        let message = parts.join(".");
        let signature = jsonwebtoken::crypto::sign(message.as_bytes(), key, *algorithm).unwrap();
        format!("{message}.{signature}")
    }

    /// Returns an access token with these changes.
    pub(crate) fn token(&self, changes: &Value) -> String {
        self.sign(&json!({ "typ": "at+jwt" }), changes)
    }

    /// Creates a verifier. `settings` has further `NAME=value`, separated by spaces.
    pub(crate) fn verifier(&self, settings: &str) -> Jwt<Value> {
        let more = settings.split(' ').filter_map(|setting| setting.split_once('='));
        let usual = [("JWT_PROVIDER", &*self.url), ("JWT_AUDIENCE", "api")];
        Jwt::from_values(usual.into_iter().chain(more)).unwrap()
    }
}
