//! A service as the released generator wrote it, running on the current runtime.
#![allow(unreachable_pub, reason = "the files are those of a library")]

mod svc;

#[allow(warnings, clippy::all, clippy::pedantic, clippy::nursery, reason = "generated code")]
mod generated {
    include!("generated.rs.in");
}

use doudou_rt::client::ClientError;
use doudou_rt::{Authenticate, Caller, Credentials, Error, Result};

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
    let client = UsersvcClient::from(doudou_rt::testing::client(UsersvcServer::new(Users)));
    assert_eq!(client.page_users(PageQuery { page: 1, size: 3 }).await.unwrap().len(), 3);
    client.rename(7, "Grace".into(), Some("navy".into())).await.unwrap();
    let error = client.get_user(9).await.unwrap_err();
    assert!(matches!(error, ClientError::Service(UserError::NotFound { id: 9 })), "{error}");
}
