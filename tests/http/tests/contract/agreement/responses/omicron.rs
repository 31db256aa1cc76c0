//! The wire format of omicron: errors with a request id, and a redirect that sets a cookie.

use doudou_http_tests::cases::api_omicron::api::{NexusClient, NexusServer, OPENAPI};
use doudou_http_tests::cases::api_omicron::svc::{
    Nexus, NexusError, Project, ResultsPage, Session,
};
use doudou_rt::Result;

use super::{Raw, declared};
use crate::agreement::Running;

const COOKIE: &str = "session=1; Path=/; HttpOnly";

pub(super) struct Projects;

impl Nexus for Projects {
    async fn project_list(
        &self,
        _: Option<std::num::NonZeroU32>,
        next_page: Option<String>,
    ) -> Result<ResultsPage<Project>> {
        Ok(ResultsPage { items: Vec::new(), next_page })
    }

    async fn project_delete(&self, name: String) -> Result<(), NexusError> {
        match &*name {
            "web" => Ok(()),
            "panic" => panic!("on request"),
            "endless" => std::future::pending().await,
            _ => Err(NexusError::ObjectNotFound { name }),
        }
    }

    async fn login_saml(&self, _: String, _: String, _: Vec<u8>) -> Result<Session> {
        Ok(Session { location: "/".into(), set_cookie: vec![COOKIE.into()] })
    }
}

#[tokio::test]
async fn the_wire_and_the_client() {
    let server = Running::start(NexusServer::new(Projects)).await;
    let missing = r#"404 application/json {"request_id":"r-1","error_code":"ObjectNotFound","message":"not found: project with name \"a\""}"#;
    let page = r#"200 application/json {"items":[],"next_page":"t"}"#;
    for (method, path, operation, line) in [
        ("GET", "/v1/projects?limit=1&page_token=t", "get /v1/projects", page),
        ("DELETE", "/v1/projects/web", "delete /v1/projects/{project}", "204"),
        ("DELETE", "/v1/projects/a", "delete /v1/projects/{project}", missing),
        ("POST", "/login/a/saml/b", "post /login/{silo}/saml/{provider}", "303"),
    ] {
        let raw = Raw::of(server.raw(method, path).header("x-request-id", "r-1")).await;
        assert_eq!(raw.documented(OPENAPI, operation).line(), line);
    }

    let client = NexusClient::new(&server.url()).unwrap();
    assert_eq!(client.project_list(None, Some("t".into())).await.unwrap().next_page.unwrap(), "t");
    let error = declared(client.project_delete("a".into()).await.unwrap_err());
    assert_eq!(error.headers["x-request-id"], error.body.request_id);
    assert_eq!(error.body.error_code.unwrap(), "ObjectNotFound");
    let session = client.login_saml("a".into(), "b".into(), vec![1]).await.unwrap();
    assert_eq!((&*session.location, session.set_cookie), ("/", vec![COOKIE.into()]));
}
