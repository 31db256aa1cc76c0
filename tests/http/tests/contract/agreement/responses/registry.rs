//! The wire format of Docker's registry: names with slashes, trailing slashes and raw manifests.

use doudou_http_tests::cases::api_registry::api::{OPENAPI, RegistryClient, RegistryServer};
use doudou_http_tests::cases::api_registry::svc::{
    Manifest, Registry, RegistryError, Started, Stored, Version,
};
use doudou_rt::Result;

use super::{Raw, declared};
use crate::agreement::Running;

const OCI: &str = "application/vnd.oci.image.manifest.v1+json";
const MANIFEST: &str = r#"{ "schemaVersion": 2 }"#;
const DIGEST: &str = "sha256:ab";

struct Images;

impl Registry for Images {
    async fn check_version(&self) -> Result<Version> {
        Ok(Version { version: "registry/2.0".into(), body: serde_json::Map::new() })
    }

    async fn get_manifest(&self, name: String, tag: String) -> Result<Manifest, RegistryError> {
        if (&*name, &*tag) != ("team/manifests", DIGEST) {
            return Err(RegistryError::ManifestUnknown);
        }
        Ok(Manifest { content_type: OCI.into(), digest: DIGEST.into(), data: MANIFEST.into() })
    }

    async fn put_manifest(
        &self,
        name: String,
        _: String,
        kind: String,
        data: Vec<u8>,
    ) -> Result<Stored> {
        assert_eq!((&*kind, &*data), (OCI, MANIFEST.as_bytes()));
        Ok(Stored { location: format!("/v2/{name}/manifests/{DIGEST}"), digest: DIGEST.into() })
    }

    async fn start_upload(
        &self,
        name: String,
        mount: Option<String>,
        _: Option<String>,
    ) -> Result<Started> {
        Ok(match mount {
            Some(digest) => Started::Mounted { location: format!("/v2/{name}/blobs/{digest}") },
            None => Started::Accepted {
                location: format!("/v2/{name}/blobs/uploads/1"),
                range: "0-0".into(),
            },
        })
    }
}

#[tokio::test]
async fn the_wire_and_the_client() {
    let server = Running::start(RegistryServer::new(Images)).await;
    let unknown = r#"404 application/json {"errors":[{"code":"MANIFEST_UNKNOWN","message":"manifest unknown"}]}"#;
    let upload = "post /v2/{name}/blobs/uploads/";
    for (method, path, operation, line, location) in [
        ("GET", "/v2/", "get /v2/", "200 application/json {}", ""),
        ("GET", "/v2/a/manifests/1", "get /v2/{name}/manifests/{reference}", unknown, ""),
        ("POST", "/v2/a/b/blobs/uploads/", upload, "202", "/v2/a/b/blobs/uploads/1"),
        ("POST", "/v2/a/blobs/uploads/?mount=x:1&from=b/c", upload, "201", "/v2/a/blobs/x:1"),
    ] {
        let raw = Raw::of(server.raw(method, path)).await.documented(OPENAPI, operation);
        assert_eq!([raw.line(), raw.header("location")], [line, location]);
    }
    let push = server.raw("PUT", "/v2/team/manifests/manifests/1").header("content-type", OCI);
    let location = Raw::of(push.body(MANIFEST)).await.header("location");
    let pulled = Raw::of(server.raw("GET", &location)).await;
    assert_eq!(pulled.line(), format!("200 {OCI} {MANIFEST}"));
    let head = Raw::of(server.raw("HEAD", &location)).await;
    assert_eq!(head.header("docker-content-digest"), DIGEST);

    let client = RegistryClient::new(&server.url()).unwrap();
    let name = || "team/manifests".to_owned();
    assert_eq!(client.check_version().await.unwrap().version, "registry/2.0");
    let stored =
        client.put_manifest(name(), "1".into(), OCI.into(), MANIFEST.into()).await.unwrap();
    assert_eq!(client.get_manifest(name(), stored.digest).await.unwrap().data, MANIFEST.as_bytes());
    assert!(matches!(client.start_upload(name(), None, None).await, Ok(Started::Accepted { .. })));
    let error = declared(client.get_manifest(name(), "2".into()).await.unwrap_err());
    assert_eq!(error.body.errors[0].code, "MANIFEST_UNKNOWN");
}
