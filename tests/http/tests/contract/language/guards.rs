//! The errors of an `Authenticate`, and `#[undecided_access]`.

use doudou_rt::client::ClientError;
use doudou_rt::{Authenticate, Caller, Config, Credentials, Result, ServeError, Server};

use super::generated::guards::api::{GuardsClient, GuardsServer};
use super::generated::guards::svc::{Guards, LoginError, StockError};

struct Defaults;

impl Guards for Defaults {}

/// Fails with the variant that the token names.
struct Refusing;

impl Authenticate for Refusing {
    type Principal = ();

    async fn authenticate(&self, sent: Credentials<'_>, _: &Caller<'_>) -> Result<()> {
        match sent {
            Credentials::Bearer("Closed") => Err(StockError::Closed)?,
            Credentials::Bearer("Expired") => Err(LoginError::Expired)?,
            _ => Err(LoginError::Down)?,
        }
    }
}

#[tokio::test]
async fn a_variant_keeps_its_status_through_the_question_mark_of_an_authenticator() {
    let client = doudou_rt::testing::client(GuardsServer::new(Defaults, Refusing));
    for (token, status, code) in
        [("Closed", 423, Some("Closed")), ("Expired", 401, Some("Expired")), ("Down", 500, None)]
    {
        let result = GuardsClient::from(client.clone().with_bearer(token)).get_restricted().await;
        let Err(ClientError::Problem(problem)) = result else { panic!("{token}: {result:?}") };
        assert_eq!((problem.status.as_u16(), problem.code()), (status, code));
    }
}

#[tokio::test]
async fn undecided_access_stops_the_start_outside_development() {
    let start = async |env: &str| {
        let config = Config { env: env.to_owned(), ..Config::default() };
        let server = Server::new(GuardsServer::new(Defaults, Refusing)).config(config);
        server.listen("127.0.0.1:0").bind().await.map(drop)
    };
    start("dev").await.unwrap();
    let error = start("prod").await.unwrap_err();
    assert!(
        matches!(error, ServeError::UndecidedAccess { method: "get_undecided", .. }),
        "{error}"
    );
}
