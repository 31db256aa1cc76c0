//! A service as the released generators wrote it, running on the current runtime.
#![allow(unreachable_pub, reason = "the files are those of a library")]

mod svc;

#[allow(warnings, clippy::all, clippy::pedantic, clippy::nursery, reason = "generated code")]
mod generated {
    include!("generated.rs.in");
}

/// The server of f39240e. It shares the document and the error conversion with `generated`.
#[allow(warnings, clippy::all, clippy::pedantic, clippy::nursery, reason = "generated code")]
mod routed {
    include!("routed.rs.in");
}

use doudou_rt::client::ClientError;
use doudou_rt::{Authenticate, Caller, Config, Credentials, Error, Result, Server};

use self::generated::{UsersvcClient, UsersvcServer};
use self::svc::{PageQuery, User, UserError, Usersvc};

struct Users;

impl Usersvc for Users {
    async fn page_users(&self, query: PageQuery) -> Result<Vec<User>> {
        Ok((0..query.size.into()).map(|id| User { id, full_name: "Ada".into() }).collect())
    }

    async fn get_user(&self, id: u64) -> Result<User, UserError> {
        Err(UserError::NotFound { id })
    }

    async fn rename(&self, id: u64, name: String, tenant: Option<String>) -> Result<(), UserError> {
        assert_eq!((id, name.as_str(), tenant.as_deref()), (7, "Grace", Some("navy")));
        Ok(())
    }
}

impl Authenticate for Users {
    type Principal = ();

    async fn authenticate(&self, _: Credentials<'_>, _: &Caller<'_>) -> Result<(), Error> {
        Ok(())
    }
}

#[tokio::test]
async fn released_generated_code_serves_and_calls() {
    call_each_method(doudou_rt::testing::client(UsersvcServer::new(Users)).into()).await;
}

#[tokio::test]
async fn released_generated_code_serves_routed_requests() {
    let server = Server::new(routed::UsersvcServer::new(Users)).config(Config::default());
    let bound = server.listen("127.0.0.1:0").bind().await.unwrap();
    let client = UsersvcClient::new(&format!("http://{}", bound.local_addr())).unwrap();
    tokio::spawn(bound.serve(std::future::pending()));
    call_each_method(client).await;
}

async fn call_each_method(client: UsersvcClient) {
    assert_eq!(client.page_users(PageQuery { page: 1, size: 3 }).await.unwrap().len(), 3);
    client.rename(7, "Grace".into(), Some("navy".into())).await.unwrap();
    let error = client.get_user(9).await.unwrap_err();
    assert!(matches!(error, ClientError::Service(UserError::NotFound { id: 9 })), "{error}");
}
