//! The code of `moving-an-api.md`, with stand-ins for the types that an import writes.

use doudou_rt::{Error as ApiError, db::Db};

use super::http_tables::Types;

pub(super) struct App {
    db: Db,
}

pub(super) struct PetType {
    id: i32,
    name: String,
}

pub(super) enum GetPetTypeReply {
    Ok { e_tag: Option<String>, body: PetType },
}

pub(super) async fn get_pet_type(app: &App, pet_type_id: i32) -> Result<GetPetTypeReply, ApiError> {
    let row: Types = app.db.get(u32::try_from(pet_type_id)?).await?;
    let body = PetType { id: pet_type_id, name: row.name.unwrap_or_default() };
    Ok(GetPetTypeReply::Ok { e_tag: None, body })
}

fn main() {
    doudou_build::configure().compatible_with("src/original.json").compile("svc.rs");
}

mod conduit_client {
    pub(super) use super::super::conduit_api::ConduitClient;

    pub(super) const BASE_URL: &str = "http://localhost:6060";
}

async fn call() -> doudou_rt::Result<()> {
    let conduit = conduit_client::ConduitClient::new(conduit_client::BASE_URL)?;
    let tags = conduit.get_tags().await?.tags;
    Ok(())
}
