//! Excerpts of the pages on HTTP services.

mod axum_handler;
pub mod books_svc;
pub mod channels_svc;
pub mod chat_svc;
pub mod conduit_svc;
pub mod hidden_svc;
pub mod http_tables;
mod imported;
mod introductions;
pub mod json_svc;
pub mod maps_svc;
pub mod notes_svc;
mod old_tokens;
pub mod pages_svc;
pub mod parameters_svc;
pub mod parcels_svc;
pub mod reviews_svc;
mod two_accounts;
pub mod wallet_svc;

use doudou_rt::{Context, Result, Server, Service};

doudou_rt::include_tables!(mod dao, "http_tables");
doudou_rt::include_service!(mod conduit_api, "excerpts_http_conduit_svc");
doudou_rt::include_service!(mod notes_api, "excerpts_http_notes_svc");
doudou_rt::include_service!(mod books_api, "excerpts_http_books_svc");
doudou_rt::include_service!(mod channels_api, "excerpts_http_channels_svc");
doudou_rt::include_service!(mod chat_api, "excerpts_http_chat_svc");
doudou_rt::include_service!(mod hidden_api, "excerpts_http_hidden_svc");
doudou_rt::include_service!(mod json_api, "excerpts_http_json_svc");
doudou_rt::include_service!(mod maps_api, "excerpts_http_maps_svc");
doudou_rt::include_service!(mod pages_api, "excerpts_http_pages_svc");
doudou_rt::include_service!(mod parameters_api, "excerpts_http_parameters_svc");
doudou_rt::include_service!(mod parcels_api, "excerpts_http_parcels_svc");
doudou_rt::include_service!(mod reviews_api, "excerpts_http_reviews_svc");
doudou_rt::include_service!(mod wallet_api, "excerpts_http_wallet_svc");

#[doudou_rt::service]
pub trait Prices {
    #[expose]
    #[security(none)]
    async fn get_price(&self) -> Result<u32>;

    #[callers("orders")]
    async fn get_cost(&self) -> Result<u32>;
}

type User = u64;
type Profile = String;
type Webhook = String;

#[doudou_rt::service]
pub trait Kept {
    #[get("/me")]
    async fn get_me(&self, context: Context<User>) -> Result<Profile>;

    #[post("/webhooks")]
    async fn create_webhook(&self, url: String) -> Result<Webhook>;

    #[undecided_access]
    async fn list_titles(&self) -> Result<Vec<String>>;
}

async fn serve_with_middleware(service: impl Service) -> Result<()> {
    let server = Server::new(service);
    use doudou_rt::http::{Request, Response};
    use doudou_rt::server::Incoming;
    use tower::{ServiceExt, layer::layer_fn, service_fn};

    let server = server.layer(layer_fn(|next| {
        service_fn(move |request: Request<Incoming>| {
            let next = Clone::clone(&next);
            async move {
                let start = std::time::Instant::now();
                let mut response: Response<_> = ServiceExt::oneshot(next, request).await?;
                let millis = start.elapsed().as_millis() as u64;
                response.headers_mut().insert("x-time-ms", millis.into());
                Ok::<_, std::convert::Infallible>(response)
            }
        })
    }));
    Ok(server.run().await?)
}

#[tokio::test]
async fn an_envelope_sends_the_violations_as_data() {
    use doudou_rt::http::Request;
    use http_body_util::BodyExt;

    struct App;

    impl wallet_svc::Wallet for App {
        async fn get_balance(&self) -> Result<u64> {
            Ok(0)
        }

        async fn pay(&self, _: u64) -> Result<(), wallet_svc::FormError> {
            Ok(())
        }
    }

    let server = wallet_api::WalletServer::new(App);
    let request = Request::post("/pay?cents=0").body(doudou_rt::Body::empty()).unwrap();
    let body = server.call(request).await.into_body().collect().await.unwrap().to_bytes();
    let expected = r#"{"code":"A0400","message":"some fields are invalid","result":{"fields":{"cents":"lower than 1"}}}"#;
    assert_eq!(body, expected);
}
