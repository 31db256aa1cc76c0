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

#[test]
fn beside_another_service_only_the_enums_that_an_authenticator_names_are_read() {
    let service = |name: &str| {
        format!(
            "#[doudou_rt::service]
            #[security(bearer)] pub trait {name} {{ async fn get_a(&self) -> doudou_rt::Result<()>; }}"
        )
    };
    let error =
        |name: &str| format!("#[derive(Error, Problem)] pub enum {name} {{ #[status(401)] A }}\n");
    let [home, out] = [tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap()];
    std::fs::create_dir(home.path().join("src")).unwrap();
    for (file, text) in [
        ("lib", "pub mod auth; pub mod errors; pub mod shop; pub mod stock;".to_owned()),
        ("auth", "use crate::errors::LoginError; impl Authenticate for Auth {}".to_owned()),
        ("errors", error("LoginError") + &error("Login")),
        ("shop", service("Shop")),
        ("stock", service("Stock")),
    ] {
        std::fs::write(home.path().join(format!("src/{file}.rs")), text).unwrap();
    }
    let builder = doudou_build::configure().root(home.path()).out_dir(out.path());
    builder.try_compile("src/shop.rs").unwrap();
    let code = std::fs::read_to_string(out.path().join("shop.rs")).unwrap();
    assert!(code.contains("ErrorEnum::<crate::errors::LoginError>"), "{code}");
    assert!(!code.contains("ErrorEnum::<crate::errors::Login>"), "{code}");
}
