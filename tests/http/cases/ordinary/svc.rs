//! Types as people write them for serde alone.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::SystemTime;

use doudou_rt::{Result, Schema};
use garde::Validate;
use serde::{Deserialize, Serialize};

use super::ids::{DoctorId as Doctor, PatientId, RoomNumber};

#[doudou_rt::service]
pub trait Ordinary {
    #[put("/patients/{id}/visit")]
    async fn put_visit(&self, id: PatientId, visit: Visit) -> Result<(PatientId, Visit)> {
        Ok((id, visit))
    }

    async fn get_specialty(&self, specialty: Specialty) -> Result<Specialty> {
        Ok(specialty)
    }

    async fn get_filter(&self, filter: Filter) -> Result<Filtered> {
        Ok(Filtered { x_first: filter.first.clone(), filter })
    }
}

#[derive(Debug, Clone, PartialEq, Schema)]
pub struct Filtered {
    #[header]
    pub x_first: Option<Specialty>,
    pub filter: Filter,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Filter {
    pub first: Option<Specialty>,
    #[serde(default)]
    pub others: Vec<Specialty>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, Validate)]
#[garde(allow_unvalidated)]
pub struct Visit {
    pub doctor: Doctor,
    pub room: RoomNumber,
    pub specialties: Vec<Specialty>,
    #[garde(dive)]
    pub notes: Vec<Note>,
    #[garde(dive)]
    pub readings: Vec<Reading>,
    pub email: Email,
    pub doses: Vec<(String, u8)>,
    pub nested: Option<((bool,), Specialty)>,
    pub device: SocketAddr,
    pub scan: PathBuf,
    pub month: chrono::Month,
    pub weekday: chrono::Weekday,
    pub length: chrono::Duration,
    pub made: SystemTime,
}

/// With a variant for all other names.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Specialty {
    Surgery,
    Cardiology,
    #[serde(untagged)]
    Other(String),
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, Validate)]
#[serde(tag = "kind", content = "data", rename_all_fields = "camelCase")]
pub enum Note {
    Pulse {
        #[garde(range(max = 250))]
        per_minute: u16,
    },
    Fasting,
    #[serde(untagged)]
    Free(#[garde(skip)] String),
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, Validate)]
pub enum Reading {
    Pressure(#[garde(skip)] u16, #[garde(range(max = 200))] u16),
    Weight(#[garde(skip)] u16),
}

/// Checked when it is read.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct Email(String);

impl TryFrom<String> for Email {
    type Error = &'static str;

    fn try_from(text: String) -> std::result::Result<Self, Self::Error> {
        if text.is_empty() { Err("no address") } else { Ok(Self(text)) }
    }
}
