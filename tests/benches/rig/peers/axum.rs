//! The service on axum. Arguments: the listen address and the number of extra routes.

use axum::extract::Query;
use axum::extract::rejection::JsonRejection;
use axum::http::StatusCode;
use axum::routing::{get, post};
use axum::serve::ListenerExt;
use axum::{Json, Router};
use doudou_bench_rig::peers::{self, UserQuery};
use doudou_bench_rig::svc::{PageQuery, User, UserPage};
use doudou_bench_rig::{Error, process, users};
use tokio::net::TcpListener;

// Rejects an invalid body with 400 like the other servers, instead of axum's 422.
async fn page_users(
    query: Result<Json<PageQuery>, JsonRejection>,
) -> Result<Json<UserPage>, StatusCode> {
    match query {
        Ok(Json(query)) => Ok(Json(users::page(&query))),
        Err(_) => Err(StatusCode::BAD_REQUEST),
    }
}

async fn get_user(Query(query): Query<UserQuery>) -> Json<User> {
    Json(users::user(query.id, 10))
}

async fn get_ping() -> Json<String> {
    Json(users::ping())
}

fn main() -> Result<(), Error> {
    let address = process::address()?;
    let mut router = Router::new()
        .route("/page/users", post(page_users))
        .route("/user", get(get_user))
        .route("/ping", get(get_ping));
    for path in peers::extra_paths()? {
        router = router.route(path, get(get_ping));
    }
    process::run_on_worker(async move {
        let listener = TcpListener::bind(address).await?.tap_io(|stream| {
            let _ = stream.set_nodelay(true);
        });
        axum::serve(listener, router).await
    })
}
