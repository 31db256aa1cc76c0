//! Part of an image registry with the wire format of Docker's Registry HTTP API V2.

use doudou_rt::{Problem, Result, Schema};
use serde::{Deserialize, Serialize};

#[doudou_rt::service]
#[errors(Errors)]
pub trait Registry {
    #[get("/v2/")]
    async fn check_version(&self) -> Result<Version>;

    #[get("/v2/{*name}/manifests/{reference}")]
    async fn get_manifest(
        &self,
        name: String,
        reference: String,
    ) -> Result<Manifest, RegistryError>;

    #[put("/v2/{*name}/manifests/{reference}")]
    #[status(201)]
    async fn put_manifest(
        &self,
        name: String,
        reference: String,
        #[header] content_type: String,
        #[body(bytes, media_type = "application/*")] manifest: Vec<u8>,
    ) -> Result<Stored>;

    /// Starts an upload, or mounts a blob of another repository.
    #[post("/v2/{*name}/blobs/uploads/")]
    async fn start_upload(
        &self,
        name: String,
        #[query] mount: Option<String>,
        #[query] from: Option<String>,
    ) -> Result<Started>;
}

#[derive(Debug, Schema)]
pub struct Version {
    #[header("docker-distribution-api-version")]
    pub version: String,
    #[body]
    pub body: serde_json::Map<String, serde_json::Value>,
}

/// The bytes are kept as they were pushed, because the digest covers them.
#[derive(Debug, Schema)]
pub struct Manifest {
    #[header]
    pub content_type: String,
    #[header("docker-content-digest")]
    pub digest: String,
    #[body(bytes, media_type = "application/vnd.oci.image.manifest.v1+json")]
    pub data: Vec<u8>,
}

#[derive(Debug, Schema)]
pub struct Stored {
    #[header]
    pub location: String,
    #[header("docker-content-digest")]
    pub digest: String,
}

#[derive(Debug, Schema)]
pub enum Started {
    #[status(202)]
    Accepted {
        #[header]
        location: String,
        #[header]
        range: String,
    },
    #[status(201)]
    Mounted {
        #[header]
        location: String,
    },
}

#[derive(Debug, thiserror::Error, doudou_rt::Problem)]
pub enum RegistryError {
    #[error("manifest unknown")]
    #[status(404)]
    ManifestUnknown,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Errors {
    pub errors: Vec<ErrorEntry>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct ErrorEntry {
    pub code: String,
    pub message: String,
}

impl From<Problem> for Errors {
    fn from(problem: Problem) -> Self {
        let code = match problem.code() {
            Some("ManifestUnknown") => "MANIFEST_UNKNOWN",
            _ => "UNSUPPORTED",
        };
        let message = problem.detail.unwrap_or_else(|| problem.title.into_owned());
        Self { errors: vec![ErrorEntry { code: code.into(), message }] }
    }
}
