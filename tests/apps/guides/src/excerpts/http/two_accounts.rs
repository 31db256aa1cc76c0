//! The authenticator for shoppers and administrators in the guide to replacing a service.

use doudou_rt::{Authenticate, Caller, Credentials, Error, Result, db::Db};

use super::dao::{admin_token, shopper_token};

pub enum Principal {
    Shopper(i64),
    Admin(i64),
}

pub struct Auth(pub Db);

impl Authenticate for Auth {
    type Principal = Principal;

    async fn authenticate(&self, sent: Credentials<'_>, caller: &Caller<'_>) -> Result<Principal> {
        let invalid = || Error::unauthorized("the token is unknown or has expired");
        let Credentials::ApiKey(token) = sent else { return Err(invalid()) };
        let now = chrono::Utc::now();

        if caller.route().roles.contains(&"ADMIN") {
            let valid = admin_token::TOKEN.eq(&*token).and(admin_token::EXPIRES.gt(now));
            Ok(Principal::Admin(self.0.find(valid).await?.ok_or_else(invalid)?.admin_id))
        } else {
            let valid = shopper_token::TOKEN.eq(&*token).and(shopper_token::EXPIRES.gt(now));
            Ok(Principal::Shopper(self.0.find(valid).await?.ok_or_else(invalid)?.shopper_id))
        }
    }

    fn has_role(&self, principal: &Principal, role: &str) -> bool {
        role == "ADMIN" && matches!(principal, Principal::Admin(_))
    }
}

#[doudou_rt::service]
#[security(api_key(header = "token"))]
pub trait Shop {
    #[get("/cart/size")]
    async fn count_cart(&self) -> Result<u32>;

    #[get("/admin/orders/count")]
    #[roles("ADMIN")]
    async fn count_orders(&self) -> Result<u32>;
}
