//! Types that only a server can use, because they cross the wire in one direction.

use doudou_rt::{Result, Schema, Upload};
use serde::{Deserialize, Serialize};

#[doudou_rt::service]
pub trait OneWay {
    async fn get_name(&self) -> Result<&'static str> {
        Ok("clinic")
    }

    async fn post_range(&self, range: Range) -> Result<Report> {
        Ok(Report { status: "ok", length: Length(range.length) })
    }

    async fn post_photo(
        &self,
        #[example(["sea", "sky"])] tags: Vec<String>,
        photo: Option<Upload>,
    ) -> Result<(u64, Vec<String>)> {
        drop(photo);
        Ok((1_253_261_109_769_874_438, tags))
    }

    async fn post_tags(&self, #[example(["sea", "sky"])] tags: Vec<String>) -> Result<Vec<String>> {
        Ok(tags)
    }

    #[put("/posts/{id}")]
    async fn put_post(
        &self,
        #[example(1_253_261_109_769_874_438)] id: u64,
        #[query] #[default(1_253_261_109_769_874_439)] after: u64,
        post: Post,
    ) -> Result<String> {
        Ok(format!("{id} {after} {}", post.author))
    }
}

#[derive(Debug, Deserialize, Schema)]
pub struct Post {
    #[example(1_253_261_109_769_874_441)]
    pub author: u64,
}

#[derive(Debug, Deserialize)]
#[serde(from = "(u8, u8)")]
pub struct Range {
    pub length: u8,
}

impl From<(u8, u8)> for Range {
    fn from((start, end): (u8, u8)) -> Self {
        Self { length: end.abs_diff(start) }
    }
}

#[derive(Debug, Serialize)]
pub struct Report {
    pub status: &'static str,
    pub length: Length,
}

#[derive(Debug, Clone, Serialize)]
#[serde(into = "String")]
pub struct Length(pub u8);

impl From<Length> for String {
    fn from(length: Length) -> Self {
        format!("{} m", length.0)
    }
}
