//! A service on the tables of the clinic.

use doudou_rt::Result;
use doudou_rt::db::Db;
use serde::{Deserialize, Serialize};

use super::clinic_dao::{doctor, patient, visit};

doudou_rt::include_service!(pub mod api, "reception");

#[doudou_rt::service]
pub trait Reception {
    /// Books a doctor who has no visit yet, and returns whether that was so.
    #[post("/doctors/{id}/visits")]
    #[idempotency_key]
    async fn book(&self, id: i32) -> Result<bool>;

    #[post("/patients")]
    async fn admit(&self, form: Admission) -> Result<i64>;
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Admission {
    pub contact: Contact,
    pub doctor_id: Option<i32>,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Contact {
    pub email: String,
    pub phone_number: String,
}

/// The calls of `book` meet at the barrier between their first read and their lock.
pub struct App(pub Db, pub tokio::sync::Barrier);

impl AsRef<Db> for App {
    fn as_ref(&self) -> &Db {
        &self.0
    }
}

impl Reception for App {
    async fn book(&self, id: i32) -> Result<bool> {
        let Self(db, barrier) = self;
        db.one(doctor::ID.eq(id)).await?;
        barrier.wait().await;
        db.one(doctor::ID.eq(id).for_update()).await?;
        let is_free = !db.exists(visit::DOCTOR_ID.eq(id)).await?;
        if is_free {
            db.insert(visit::New { doctor_id: id }).await?;
        }
        Ok(is_free)
    }

    async fn admit(&self, form: Admission) -> Result<i64> {
        let Contact { email, phone_number } = form.contact;
        let row = patient::New { email, phone_number }.with(patient::DOCTOR_ID.set(form.doctor_id));
        Ok(self.0.tenant(1).insert(row).await?.id)
    }
}
