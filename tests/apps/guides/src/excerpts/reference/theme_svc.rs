//! A service of `reference/responses.md`.

use doudou_rt::Result;

use super::App;

#[doudou_rt::service]
pub trait Themes {
    #[status(303)]
    async fn post_dark(&self) -> Result<Redirect>;
}

#[derive(doudou_rt::Schema)]
pub struct Redirect {
    #[header]
    pub location: String,
    #[header]
    pub set_cookie: Vec<String>,
}

impl Themes for App {
    async fn post_dark(&self) -> Result<Redirect> {
        Ok(Redirect { location: "/".into(), set_cookie: vec!["theme=dark; Path=/".into()] })
    }
}
