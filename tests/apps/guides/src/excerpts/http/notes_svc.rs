//! The doudou service of `from-axum.md`.

use super::{dao, http_tables::Note};

use doudou_rt::{Context, Result, db::Db};

#[doudou_rt::service]
pub trait Notes {
    #[post("/books/{book}/notes")]
    #[security(bearer)]
    #[status(201)]
    async fn add_note(&self, context: Context<Claims>, book: i64, note: NewNote) -> Result<Note>;
}

struct App {
    db: Db,
}

impl Notes for App {
    async fn add_note(&self, context: Context<Claims>, book: i64, note: NewNote) -> Result<Note> {
        let author = context.into_principal().sub;
        Ok(self.db.insert(dao::note::New { book, author, text: note.text }).await?)
    }
}

pub struct Claims {
    pub sub: String,
}

#[derive(Debug, serde::Serialize, serde::Deserialize)]
pub struct NewNote {
    pub text: String,
}
