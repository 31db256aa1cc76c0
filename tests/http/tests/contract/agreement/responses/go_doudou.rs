//! The wire format of go-doudou: forms, named results, and errors as text.

use doudou_http_tests::cases::api_go_doudou::api::{OPENAPI, UsersvcClient, UsersvcServer};
use doudou_http_tests::cases::api_go_doudou::svc::{Results, Usersvc};
use doudou_rt::{Download, Error, Result};

use super::{Raw, declared};
use crate::agreement::Running;

pub(super) struct Users;

impl Usersvc for Users {
    async fn get_user(&self, user_id: String) -> Result<Results<String>> {
        match &*user_id {
            "1" => Ok(Results { code: 0, data: "jack".into() }),
            _ => Err(Error::new(500, "no such user")),
        }
    }

    async fn sign_up(&self, _: String, _: bool, score: Vec<i32>) -> Result<Results<i32>> {
        Ok(Results { code: 0, data: score.iter().sum() })
    }

    async fn download_avatar(&self, user_id: String) -> Result<Download> {
        Ok(Download::new(user_id).with_file_name("avatar.png"))
    }
}

#[tokio::test]
async fn the_wire_and_the_client() {
    let server = Running::start(UsersvcServer::new(Users)).await;
    let form = |path, body| {
        server
            .raw("POST", path)
            .header("content-type", "application/x-www-form-urlencoded")
            .body(body)
    };
    let sign_up = form("/sign/up", "username=a&actived=true&score=1&score=2");
    let user = |id| server.raw("GET", &format!("/user?userId={id}"));
    for (request, operation, line) in [
        (user(1), "get /user", r#"200 application/json {"code":0,"data":"jack"}"#),
        (user(2), "get /user", "500 text/plain; charset=utf-8 no such user\n"),
        (sign_up, "post /sign/up", r#"200 application/json {"code":0,"data":3}"#),
    ] {
        assert_eq!(Raw::of(request).await.documented(OPENAPI, operation).line(), line);
    }
    let invalid = Raw::of(form("/sign/up", "score=x")).await.documented(OPENAPI, "post /sign/up");
    assert!(invalid.line().starts_with("400 text/plain"));
    let avatar = Raw::of(form("/download/avatar", "userId=1")).await;
    assert_eq!(avatar.line(), "200 application/octet-stream 1");

    let client = UsersvcClient::new(&server.url()).unwrap();
    assert_eq!(client.sign_up("a".into(), true, vec![1, 2]).await.unwrap().data, 3);
    assert_eq!(client.download_avatar("1".into()).await.unwrap().file_name(), Some("avatar.png"));
    let error = declared(client.get_user("2".into()).await.unwrap_err());
    assert_eq!(error.to_string(), "500 Internal Server Error: no such user");
    assert_eq!(error.body.text, "no such user\n");
}
