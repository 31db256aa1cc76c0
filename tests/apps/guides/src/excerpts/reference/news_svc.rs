//! A service of `reference/responses.md`.

use doudou_rt::Result;

use super::App;

#[doudou_rt::service]
pub trait News {
    async fn get_news(&self, #[header] if_none_match: Option<String>) -> Result<Headlines>;
}

#[derive(doudou_rt::Schema)]
pub enum Headlines {
    #[status(200)]
    Changed {
        #[header]
        etag: String,
        #[body]
        titles: Vec<String>,
    },
    #[status(304)]
    Unchanged,
}

impl News for App {
    async fn get_news(&self, if_none_match: Option<String>) -> Result<Headlines> {
        let etag = r#""v7""#.to_owned();
        if if_none_match.as_ref() == Some(&etag) {
            return Ok(Headlines::Unchanged);
        }
        Ok(Headlines::Changed { etag, titles: vec!["Emma is back".into()] })
    }
}
