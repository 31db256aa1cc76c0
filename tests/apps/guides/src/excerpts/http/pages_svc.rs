//! Excerpts of `responses.md`.

use doudou_rt::Result;

#[doudou_rt::service]
pub trait Pages {
    async fn get_page(&self) -> Result<Html>;

    async fn get_article(&self) -> Result<Article>;
}

#[derive(doudou_rt::Schema)]
pub struct Html(#[body(text, media_type = "text/html")] pub String);

#[derive(doudou_rt::Schema)]
pub struct Article {
    #[header]
    pub last_modified: doudou_rt::HttpDate,
    #[body]
    pub text: String,
}
