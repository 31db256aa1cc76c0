//! The service on volo-http. Arguments: the listen address and the number of extra routes.

use doudou_bench_rig::peers::{self, UserQuery};
use doudou_bench_rig::svc::{PageQuery, User, UserPage};
use doudou_bench_rig::{Error, process, users};
use volo_http::server::Server;
use volo_http::server::extract::{Json, Query};
use volo_http::server::route::{Router, get, post};

async fn page_users(Json(query): Json<PageQuery>) -> Json<UserPage> {
    Json(users::page(&query))
}

async fn get_user(Query(query): Query<UserQuery>) -> Json<User> {
    Json(users::user(query.id, 10))
}

async fn get_ping() -> Json<String> {
    Json(users::ping())
}

fn main() -> Result<(), Error> {
    let address = volo_http::Address::from(process::address()?);
    let mut router = Router::new()
        .route("/page/users", post(page_users))
        .route("/user", get(get_user))
        .route("/ping", get(get_ping));
    for path in peers::extra_paths()? {
        router = router.route(path, get(get_ping));
    }
    process::run_on_worker(Server::new(router).run(address))
}
