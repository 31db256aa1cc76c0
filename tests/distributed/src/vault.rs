//! A service that only other services may call.

use doudou_rt::{Context, EventStream, Result, db::Db};

use crate::dao::entry;
use crate::press::{NOTES, Note};

doudou_rt::include_service!(pub mod api, "vault");

#[doudou_rt::service]
#[callers("orders", "billing")]
pub trait Vault {
    /// Stores a row with the name of the caller, and returns that name.
    #[idempotency_key]
    async fn post_visit(&self, call: Context) -> Result<String>;

    /// Returns the service, the user and the user's token.
    #[callers("orders")]
    #[security(bearer)]
    async fn get_both(&self, call: Context<String>) -> Result<String>;

    /// Returns the token of the service.
    async fn get_proof(&self, call: Context) -> Result<String>;

    /// Sends the notes that have the name of the caller.
    async fn get_notes(
        &self,
        call: Context,
        #[header] last_event_id: Option<String>,
    ) -> Result<EventStream<Note>>;
}

pub struct App(pub Db);

impl AsRef<Db> for App {
    fn as_ref(&self) -> &Db {
        &self.0
    }
}

impl Vault for App {
    async fn post_visit(&self, call: Context) -> Result<String> {
        let name = call.calling_service().unwrap_or_default().to_owned();
        Ok(self.0.insert(entry::New { name, amount: 0 }).await?.name)
    }

    async fn get_both(&self, call: Context<String>) -> Result<String> {
        let parts = [call.calling_service(), Some(call.principal()), call.bearer_token()];
        Ok(parts.map(Option::unwrap_or_default).join(" "))
    }

    async fn get_proof(&self, call: Context) -> Result<String> {
        Ok(call.headers()["x-service-token"].to_str()?.to_owned())
    }

    async fn get_notes(
        &self,
        call: Context,
        last_event_id: Option<String>,
    ) -> Result<EventStream<Note>> {
        let notes = NOTES.stream_all(&self.0, last_event_id).await?;
        Ok(notes.retain(move |note| Some(&*note.name) == call.calling_service()))
    }
}
