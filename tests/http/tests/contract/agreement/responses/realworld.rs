//! The wire format of `RealWorld`: `Authorization: Token`, optional authentication and `errors`.

use doudou_http_tests::cases::api_realworld::api::{ConduitClient, ConduitServer, OPENAPI};
use doudou_http_tests::cases::api_realworld::svc::{
    Conduit, Errors, NewUser, Profile, ProfileBody, RegisterError, User, Wrapped,
};
use doudou_http_tests::cases::responses::svc::Failure;
use doudou_rt::{Authenticate, Caller, Context, Credentials, Error, ProblemType, Result};

use super::{Raw, declared, with_json};
use crate::agreement::Running;

const USER: &str =
    r#"{"user":{"email":"a@example.com","token":"jwt","username":"ada","bio":null,"image":null}}"#;

fn user() -> Wrapped<User> {
    serde_json::from_str(USER).unwrap()
}

struct Blog;

impl Conduit for Blog {
    async fn register(&self, body: Wrapped<NewUser>) -> Result<Wrapped<User>, RegisterError> {
        if body.user.username.is_empty() {
            let errors = [("username".into(), vec!["can't be blank".into()])].into();
            return Err(RegisterError::Invalid(Errors { errors }));
        }
        Ok(user())
    }

    async fn current_user(&self, context: Context<User>) -> Result<Wrapped<User>> {
        Ok(Wrapped { user: context.into_principal() })
    }

    async fn profile(
        &self,
        context: Context<Option<User>>,
        username: String,
    ) -> Result<ProfileBody> {
        let following = context.principal().is_some();
        Ok(ProfileBody { profile: Profile { username, bio: None, image: None, following } })
    }
}

impl Authenticate for Blog {
    type Principal = User;

    async fn authenticate(&self, credentials: Credentials<'_>, _: &Caller<'_>) -> Result<User> {
        match credentials {
            Credentials::Bearer("jwt") => Ok(user().user),
            Credentials::Bearer("expired") => {
                Err(Failure::Unknown { www_authenticate: vec!["Renew".into()] }.to_problem().into())
            }
            _ => Err(Error::unauthorized("unknown token")),
        }
    }
}

#[tokio::test]
async fn the_wire_and_the_client() {
    let server = Running::start(ConduitServer::new(Blog, Blog)).await;
    let new = |name| format!(r#"{{"user":{{"username":"{name}","email":"a","password":"b"}}}}"#);
    let register = |name| with_json(server.raw("POST", "/api/users"), &new(name));
    let current = |header| server.raw("GET", "/api/user").header("authorization", header);
    let unknown = r#"{"errors":{"body":["the request has no credentials"]}}"#;
    for (request, operation, status, body) in [
        (register("ada"), "post /api/users", 201, USER),
        (register(""), "post /api/users", 422, r#"{"errors":{"username":["can't be blank"]}}"#),
        (current("Token jwt"), "get /api/user", 200, USER),
        (current("token jwt"), "get /api/user", 200, USER),
        (current("Bearer jwt"), "get /api/user", 401, unknown),
    ] {
        let raw = Raw::of(request).await.documented(OPENAPI, operation);
        assert_eq!(raw.line(), format!("{status} application/json {body}"));
    }
    let expired = Raw::of(current("Token expired")).await;
    assert_eq!([expired.line(), expired.header("www-authenticate")], ["401", "Renew"]);

    let client = ConduitClient::new(&server.url()).unwrap();
    let error = client.register(serde_json::from_str(&new("")).unwrap()).await.unwrap_err();
    let RegisterError::Invalid(Errors { errors }) = declared(error);
    assert_eq!(errors["username"], ["can't be blank"]);
    assert_eq!(client.with_token("jwt").current_user().await.unwrap().user.username, "ada");
}

#[tokio::test]
async fn optional_authentication_accepts_no_credentials_but_rejects_invalid_ones() {
    let client = ConduitClient::from(doudou_rt::testing::client(ConduitServer::new(Blog, Blog)));
    assert!(!client.profile("a".into()).await.unwrap().profile.following);
    let with = |token| client.clone().with_token(token).profile("a".into());
    assert!(with("jwt").await.unwrap().profile.following);
    for invalid in ["other", "two words"] {
        let error = declared(with(invalid).await.unwrap_err());
        assert_eq!(error.status, 401);
        assert_eq!(error.headers["www-authenticate"], r#"Token realm="doudou""#);
    }
}
