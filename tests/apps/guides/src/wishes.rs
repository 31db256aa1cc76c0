use std::sync::Mutex;

use doudou_rt::{Context, Result};

doudou_rt::include_service!(pub mod api, "wishes");

#[doudou_rt::service]
#[security(bearer)]
pub trait Wishes {
    /// Adds a title to the caller's wish list, and returns the list.
    async fn post_wish(&self, context: Context<Customer>, title: String) -> Result<Vec<String>>;
}

pub struct Customer {
    pub name: String,
}

#[derive(Default)]
pub struct App {
    wishes: Mutex<Vec<(String, String)>>,
}

impl Wishes for App {
    async fn post_wish(&self, context: Context<Customer>, title: String) -> Result<Vec<String>> {
        let name = &context.principal().name;
        let mut wishes = self.wishes.lock().unwrap();
        wishes.push((name.clone(), title));
        Ok(wishes.iter().filter(|wish| wish.0 == *name).map(|wish| wish.1.clone()).collect())
    }
}

#[cfg(test)]
mod tests {
    use doudou_rt::client::ClientError;
    use doudou_rt::{Authenticate, Caller, Credentials, Error, Result, testing};

    use super::api::{WishesClient, WishesServer};
    use super::{App, Customer};

    /// Replaces the real login: the token is the customer's name.
    struct NameAsToken;

    impl Authenticate for NameAsToken {
        type Principal = Customer;

        async fn authenticate(&self, sent: Credentials<'_>, _: &Caller<'_>) -> Result<Customer> {
            match sent {
                Credentials::Bearer(name) => Ok(Customer { name: name.to_owned() }),
                _ => Err(Error::unauthorized("not a token")),
            }
        }
    }

    fn connect() -> WishesClient {
        testing::client(WishesServer::new(App::default(), NameAsToken)).into()
    }

    #[tokio::test]
    async fn each_customer_has_a_list() {
        let shop = connect();
        let ada = shop.clone().with_bearer("ada");
        let grace = shop.with_bearer("grace");
        assert_eq!(ada.post_wish("Emma".into()).await.unwrap(), ["Emma"]);
        assert_eq!(grace.post_wish("Dune".into()).await.unwrap(), ["Dune"]);
    }

    #[tokio::test]
    async fn a_wish_needs_a_login() {
        let error = connect().post_wish("Emma".into()).await.unwrap_err();
        assert!(matches!(error, ClientError::Problem(problem) if problem.status == 401));
    }
}
