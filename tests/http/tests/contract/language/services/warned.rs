//! Methods whose requests may get a warning, each beside one that looks alike and gets none.

use doudou_rt::{Result, Upload};
use serde::{Deserialize, Serialize};

#[doudou_rt::service]
pub trait Warned {
    async fn get_books(&self, author: Option<String>, lng: Option<f64>, size: Option<u8>, #[query("min_price")] price: Option<u8>) -> Result<()> {
        drop((author, lng, size, price));
        Ok(())
    }

    // doudou: keep autor, id: another service shares these links
    #[get("/kept")]
    async fn get_kept(
        &self,
        author: Option<String>,
        id: Option<u8>,
        page: Option<u8>, // doudou: keep
        limit: Option<u8>,
    ) -> Result<()> {
        drop((author, id, page, limit));
        Ok(())
    }

    #[post("/choices")]
    async fn choose(&self, #[form] id: Option<u8>, #[form] agree: Option<bool>, #[form] ids: Vec<u8>, #[header] shop: Option<String>, #[header] via: Option<String>) -> Result<()> {
        drop((id, agree, ids, shop, via));
        Ok(())
    }

    #[post("/photos")]
    async fn upload(&self, photo: Option<Upload>, caption: Option<String>, title: Option<String>) -> Result<()> {
        drop((photo, caption, title));
        Ok(())
    }

    #[post("/users")]
    async fn add_user(&self, #[body(media_type = ["application/json", "application/x-www-form-urlencoded"])] user: User) -> Result<()> {
        drop(user);
        Ok(())
    }

    #[post("/events")]
    async fn add_events(&self, #[body] events: Vec<Event>) -> Result<()> {
        drop(events);
        Ok(())
    }

    #[post("/refunds")]
    async fn add_refunds(&self, #[body] refunds: Vec<Refund>) -> Result<()> {
        drop(refunds);
        Ok(())
    }

    #[get("/files/{name}")]
    async fn get_file(&self, name: String) -> Result<()> {
        drop(name);
        Ok(())
    }

    // doudou: keep file
    #[get("/links/{file}")]
    async fn get_link(&self, file: String) -> Result<()> {
        drop(file);
        Ok(())
    }

    #[get("/files/all")]
    async fn get_files(&self) -> Result<()> {
        Ok(())
    }

    #[get("/files/{id}/owner")]
    async fn get_owner(&self, id: String) -> Result<()> {
        drop(id);
        Ok(())
    }

    // doudou: keep get_me
    #[get("/users/{name}")]
    async fn get_user(&self, name: String) -> Result<()> {
        drop(name);
        Ok(())
    }

    #[get("/users/me")]
    async fn get_me(&self) -> Result<()> {
        Ok(())
    }
}

#[derive(Debug, Serialize, Deserialize)]
pub struct User {
    pub nick_name: Option<String>,
    pub address1: Option<String>,
    #[serde(skip_deserializing)]
    pub nickname: String,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "kind")]
pub enum Event {
    Joined {
        #[serde(flatten)]
        user: User,
    },
    Noted {
        comment: Option<String>,
        #[serde(flatten)]
        more: std::collections::BTreeMap<String, String>,
    },
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Refund {
    Partial { amount: u32 },
    Full { reason: Option<String> },
}
