use chrono::NaiveDateTime;
use doudou_rt::Table;

#[derive(Debug, Table)]
#[dd(fulltext(name = "words", columns(title, body), parser = "ngram"))]
pub struct Post {
    #[dd(pk, auto)]
    pub id: u64,
    pub title: String,
    #[dd(type = "text")]
    pub body: String,
    /// A local time, so the service's time zone must not change.
    pub posted_at: NaiveDateTime,
}
