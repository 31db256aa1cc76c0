pub mod articles;
pub mod chores;
pub mod comments;
pub mod domain;
pub mod errors;
pub mod settings;
pub mod users;

doudou_rt::include_tables!(pub mod dao, "domain");

use doudou_rt::logins::{Passwords, Sessions};
use doudou_rt::{Authenticate, Service, db::Db};

/// The state that all requests share.
#[derive(Clone)]
pub struct App {
    pub db: Db,
    pub passwords: Passwords<domain::User>,
    pub sessions: Sessions<domain::User>,
    pub settings: settings::Conduit,
}

pub fn server(app: &App) -> impl Service + use<> {
    let login = |user: domain::User| async move { Ok(users::Login { id: user.id }) };
    let login = app.sessions.clone().and_then(login);
    (
        users::api::UsersServer::new(app.clone(), login.clone()),
        articles::api::ArticlesServer::new(app.clone(), login.clone()),
        comments::api::CommentsServer::new(app.clone(), login.clone()),
    )
}
