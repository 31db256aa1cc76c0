//! The wire format of GitHub: `base...head`, file paths, lists with commas and a DELETE body.

use doudou_http_tests::cases::api_github::api::{OPENAPI, ReposClient, ReposServer};
use doudou_http_tests::cases::api_github::svc::{
    Commit, Comparison, Deletion, FileCommit, Issue, Issues, Label, Lock, Repos,
};
use doudou_rt::{Error, Result};

use super::{Raw, declared, with_json};
use crate::agreement::Running;

struct Hosting;

impl Repos for Hosting {
    async fn list_issues(
        &self,
        _: String,
        _: String,
        labels: Vec<String>,
        per_page: u8,
    ) -> Result<Issues> {
        let labels = labels.into_iter().map(|name| Label { name }).collect();
        let link = Some(format!("<?per_page={per_page}&page=2>; rel=\"next\""));
        Ok(Issues { link, issues: vec![Issue { number: 1, labels }] })
    }

    async fn lock_issue(
        &self,
        _: String,
        _: String,
        number: u32,
        lock: Option<Lock>,
    ) -> Result<()> {
        assert_eq!(lock.is_some(), number == 2);
        Ok(())
    }

    async fn compare(
        &self,
        _: String,
        _: String,
        base: String,
        head: String,
    ) -> Result<Comparison> {
        Ok(Comparison { base_commit: Commit { sha: base }, commits: vec![Commit { sha: head }] })
    }

    async fn delete_file(
        &self,
        _: String,
        _: String,
        path: String,
        deletion: Deletion,
    ) -> Result<FileCommit> {
        match &*path {
            "docs/a b.md" => Ok(FileCommit { content: None, commit: Commit { sha: deletion.sha } }),
            _ => Err(Error::not_found("no such file")),
        }
    }
}

#[tokio::test]
async fn the_wire_and_the_client() {
    let server = Running::start(ReposServer::new(Hosting)).await;
    let issues = r#"200 application/json [{"number":1,"labels":[{"name":"bug"},{"name":"ui"}]}]"#;
    let commits =
        r#"200 application/json {"base_commit":{"sha":"v1.0"},"commits":[{"sha":"ada:v1.1"}]}"#;
    let deleted = r#"200 application/json {"content":null,"commit":{"sha":"ab"}}"#;
    let missing = r#"404 application/json {"message":"Not Found","documentation_url":"https://example.com/rest","status":"404"}"#;
    let deletion = r#"{"message":"Tidy up","sha":"ab"}"#;
    for (method, path, body, template, line) in [
        ("GET", "issues?labels=bug,ui", "", "issues", issues),
        ("PUT", "issues/1/lock", "", "issues/{number}/lock", "204"),
        ("PUT", "issues/2/lock", r#"{"lock_reason":"spam"}"#, "issues/{number}/lock", "204"),
        ("GET", "compare/v1.0...ada:v1.1", "", "compare/{base}...{head}", commits),
        ("DELETE", "contents/docs/a%20b.md", deletion, "contents/{path}", deleted),
        ("DELETE", "contents/docs", deletion, "contents/{path}", missing),
    ] {
        let raw = Raw::of(with_json(server.raw(method, &format!("/repos/o/r/{path}")), body)).await;
        assert_eq!(raw.header("link").contains("per_page=30"), line == issues);
        let operation = format!("{} /repos/{{owner}}/{{repo}}/{template}", method.to_lowercase());
        assert_eq!(raw.documented(OPENAPI, &operation).line(), line);
    }

    let client = ReposClient::new(&server.url()).unwrap();
    let name = || "a".to_owned();
    let page = client.list_issues(name(), name(), vec![name(), name()], 5).await.unwrap();
    assert_eq!(page.issues[0].labels.len(), 2);
    client.lock_issue(name(), name(), 1, None).await.unwrap();
    let compared = client.compare(name(), name(), "main".into(), "fix/v1.1".into()).await.unwrap();
    assert_eq!(compared.commits[0].sha, "fix/v1.1");
    let delete = |path: &str| {
        client.delete_file(name(), name(), path.into(), serde_json::from_str(deletion).unwrap())
    };
    assert_eq!(delete("docs/a b.md").await.unwrap().commit.sha, "ab");
    assert_eq!(declared(delete("docs").await.unwrap_err()).body.status, "404");
}
