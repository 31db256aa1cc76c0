//! A token has one purpose.

use doudou_rt::Jwt;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::tokens::assert_has;
use crate::tokens::own::OLD;

#[derive(Debug, Serialize, Deserialize)]
struct Login {}

#[derive(Debug, Serialize, Deserialize)]
struct Reset {}

fn tokens<C>() -> Jwt<C> {
    Jwt::from_values([("JWT_SECRET", OLD), ("JWT_AUDIENCE", "shop")]).unwrap()
}

#[tokio::test]
async fn two_types_of_one_service_refuse_each_other() {
    for (logins, resets) in [(tokens(), tokens()), (Jwt::test(), Jwt::test())] {
        let login = logins.issue(&Login {}).unwrap();
        let reset = resets.issue(&Reset {}).unwrap();
        assert!(logins.verify(&login).await.is_ok() && resets.verify(&reset).await.is_ok());
        assert_has(&logins.verify(&reset).await.unwrap_err().to_string(), &["another purpose"]);
        assert_has(&resets.verify(&login).await.unwrap_err().to_string(), &["another purpose"]);
        let again = logins.for_purpose::<Value>("other").for_purpose::<Value>("login");
        assert!(again.verify(&login).await.is_ok() && again.verify(&reset).await.is_err());
        let shared = logins.for_purpose("login").issue(&Reset {}).unwrap();
        assert!(logins.verify(&shared).await.is_ok());
    }
}

#[tokio::test]
async fn a_named_purpose_is_refused_by_every_other_verifier() {
    let plain = tokens::<Value>();
    let all = [plain.for_purpose("reset"), plain.for_purpose("confirm"), plain];
    for (from, issuer) in all.iter().enumerate() {
        let token = issuer.issue(&json!({ "aud": "shop" })).unwrap();
        for (to, verifier) in all.iter().enumerate() {
            assert_eq!(verifier.verify(&token).await.is_ok(), from == to, "{from} to {to}");
        }
    }
}

#[tokio::test]
async fn tokens_without_a_kind_or_of_a_renamed_type_stay_valid() {
    let logins = tokens::<Login>();
    let key = jsonwebtoken::EncodingKey::from_secret(OLD.as_bytes()).unwrap();
    let claims = json!({ "iss": "shop", "aud": "shop", "exp": u32::MAX });
    let mut renamed = jsonwebtoken::Header::default();
    renamed.extras.insert("doudou", "0123456789abcdef");
    for header in [jsonwebtoken::Header::default(), renamed] {
        let token = jsonwebtoken::encode(&header, &claims, &key).unwrap();
        assert!(logins.verify(&token).await.is_ok());
        assert!(tokens::<Reset>().verify(&token).await.is_ok());
    }
}
