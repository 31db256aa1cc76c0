pub mod auth;
pub mod domain;
pub mod svc;
mod tickets;
mod views;

doudou_rt::include_service!(pub mod api, "svc");
doudou_rt::include_tables!(pub mod dao, "domain");

pub use tickets::App;

pub fn server(app: App) -> impl doudou_rt::Service {
    let members = auth::members(app.db.clone(), app.tokens.clone());
    api::TicketsServer::new(app, members)
}
