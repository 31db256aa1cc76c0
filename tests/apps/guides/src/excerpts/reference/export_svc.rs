//! A service of `reference/responses.md`.

use doudou_rt::Result;

use super::App;

#[doudou_rt::service]
pub trait Exports {
    async fn get_export(&self) -> Result<Csv>;
}

#[derive(doudou_rt::Schema)]
pub struct Csv {
    #[header]
    pub cache_control: String,
    #[body(text, media_type = "text/csv")]
    pub text: String,
}

impl Exports for App {
    async fn get_export(&self) -> Result<Csv> {
        Ok(Csv { cache_control: "max-age=60".into(), text: "id,title\n1,Emma\n".into() })
    }
}
