//! The wire format of Meilisearch: one error object with a code, and tasks with status 202.

use doudou_http_tests::cases::api_meilisearch::api::{OPENAPI, SearchClient, SearchServer};
use doudou_http_tests::cases::api_meilisearch::svc::{
    Health, Metrics, NewIndex, Search, SearchError, Task,
};
use doudou_rt::{Authenticate, Caller, Credentials, Error, Result};

use super::{Raw, declared, with_json};
use crate::agreement::Running;

struct Engine;

impl Search for Engine {
    async fn get_health(&self) -> Result<Health> {
        Ok(Health { status: "available".into() })
    }

    async fn create_index(&self, index: NewIndex) -> Result<Task> {
        Ok(Task {
            task_uid: 0,
            index_uid: Some(index.uid),
            status: "enqueued".into(),
            r#type: "indexCreation".into(),
            enqueued_at: chrono::DateTime::UNIX_EPOCH,
        })
    }

    async fn document(&self, uid: String, _: String) -> Result<serde_json::Value, SearchError> {
        Err(SearchError::IndexNotFound { uid })
    }

    async fn get_metrics(&self) -> Result<Metrics> {
        Ok(Metrics("meilisearch_index_count 1\n".into()))
    }
}

impl Authenticate for Engine {
    type Principal = ();

    async fn authenticate(&self, credentials: Credentials<'_>, _: &Caller<'_>) -> Result<()> {
        match credentials {
            Credentials::Bearer("key") => Ok(()),
            _ => Err(Error::forbidden("the key is invalid")),
        }
    }
}

#[tokio::test]
async fn the_wire_and_the_client() {
    let server = Running::start(SearchServer::new(Engine, Engine)).await;
    let get = |path| server.raw("GET", path);
    let task = r#"202 application/json {"taskUid":0,"indexUid":"a","status":"enqueued","type":"indexCreation","enqueuedAt":"1970-01-01T00:00:00Z"}"#;
    let missing = r#"404 application/json {"message":"Index `a` not found.","code":"index_not_found","type":"invalid_request","link":"https://docs.meilisearch.com/errors#index_not_found"}"#;
    for (request, operation, line) in [
        (get("/health"), "get /health", r#"200 application/json {"status":"available"}"#),
        (with_json(server.raw("POST", "/indexes"), r#"{"uid":"a"}"#), "post /indexes", task),
        (get("/indexes/a/documents/1"), "get /indexes/{index}/documents/{id}", missing),
        (
            get("/metrics"),
            "get /metrics",
            "200 text/plain; charset=utf-8 meilisearch_index_count 1\n",
        ),
    ] {
        assert_eq!(
            Raw::of(request.bearer_auth("key")).await.documented(OPENAPI, operation).line(),
            line
        );
    }

    let anonymous = SearchClient::new(&server.url()).unwrap();
    let client = anonymous.clone().with_bearer("key");
    assert_eq!(client.get_metrics().await.unwrap().0, "meilisearch_index_count 1\n");
    let index = NewIndex { uid: "a".into(), primary_key: None };
    assert_eq!(client.create_index(index).await.unwrap().status, "enqueued");
    for (client, status, code) in [
        (anonymous.clone(), 401, "missing_authorization_header"),
        (anonymous.with_bearer("other"), 403, "invalid_api_key"),
        (client, 404, "index_not_found"),
    ] {
        let error = client.document("a".into(), "1".into()).await.unwrap_err();
        assert_eq!(error.status().unwrap(), status);
        assert_eq!(declared(error).body.code, code);
    }
}
