//! Part of a code hosting API with the wire format of GitHub's REST API.

use doudou_rt::{Problem, Result, Schema};
use serde::{Deserialize, Serialize};

#[doudou_rt::service]
#[errors(BasicError)]
pub trait Repos {
    #[get("/repos/{owner}/{repo}/issues")]
    async fn list_issues(
        &self,
        owner: String,
        repo: String,
        #[query(separator = ",")] labels: Vec<String>,
        #[query("per_page")]
        #[default(30)]
        per_page: u8,
    ) -> Result<Issues>;

    #[put("/repos/{owner}/{repo}/issues/{number}/lock")]
    async fn lock_issue(
        &self,
        owner: String,
        repo: String,
        number: u32,
        lock: Option<Lock>,
    ) -> Result<()>;

    #[get("/repos/{owner}/{repo}/compare/{base}...{head}")]
    async fn compare(
        &self,
        owner: String,
        repo: String,
        base: String,
        head: String,
    ) -> Result<Comparison>;

    #[delete("/repos/{owner}/{repo}/contents/{*path}")]
    async fn delete_file(
        &self,
        owner: String,
        repo: String,
        path: String,
        #[body] deletion: Deletion,
    ) -> Result<FileCommit>;
}

#[derive(Debug, Schema)]
pub struct Issues {
    #[header]
    pub link: Option<String>,
    #[body]
    pub issues: Vec<Issue>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Issue {
    pub number: u32,
    pub labels: Vec<Label>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Label {
    pub name: String,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub struct Lock {
    pub lock_reason: String,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub struct Comparison {
    pub base_commit: Commit,
    pub commits: Vec<Commit>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Commit {
    pub sha: String,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Deletion {
    pub message: String,
    pub sha: String,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct FileCommit {
    pub content: Option<Content>,
    pub commit: Commit,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Content {
    pub path: String,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub struct BasicError {
    pub message: String,
    pub documentation_url: String,
    pub status: String,
}

impl From<Problem> for BasicError {
    fn from(problem: Problem) -> Self {
        Self {
            message: problem.title.into_owned(),
            documentation_url: "https://example.com/rest".into(),
            status: problem.status.as_str().into(),
        }
    }
}
