//! The table of keys and their answers.

use std::collections::BTreeSet;
use std::time::Duration;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use bytes::Bytes;
use doudou_jobs::Store;
use http::{HeaderName, HeaderValue, StatusCode};
use serde::{Deserialize, Serialize};

use super::CallerTenant;
use crate::Response;
use crate::db::{self, Db};

const TABLE: &str = "doudou_keys";

/// The key of a request.
#[derive(Debug)]
pub(super) struct Key {
    /// The digest of the service, the caller and the key.
    pub(super) id: String,
    /// The digest of the request.
    pub(super) fingerprint: String,
    /// The number of the retry, which replaces a refusal of an earlier one.
    pub(super) retry: Option<u64>,
    pub(super) tenant: CallerTenant,
}

/// A response as it is stored. Header values and the body are in Base64.
#[derive(Serialize, Deserialize)]
struct Answer {
    status: u16,
    headers: Vec<(String, String)>,
    body: String,
    /// Whether the method failed, so that its work was rolled back. Older records lack it.
    undone: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    retry: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    tenant: Option<String>,
    /// The tenants whose handles the method used. `Db::delete_tenant` finds the record by these.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    owners: Vec<Owner>,
}

#[derive(Serialize, Deserialize)]
struct Owner {
    tenant: String,
}

impl Answer {
    /// Whether the method's work was rolled back. For an older record, the response decides.
    fn is_undone(&self) -> bool {
        if let Some(undone) = self.undone {
            return undone;
        }
        let problem = BASE64_STANDARD.encode("application/problem+json");
        let is_problem =
            self.headers.iter().any(|(name, value)| name == "content-type" && *value == problem);
        self.status >= 400 && is_problem
    }

    fn into_response(self) -> Option<Response> {
        let mut response = Response::new(BASE64_STANDARD.decode(self.body).ok()?.into());
        *response.status_mut() = StatusCode::from_u16(self.status).ok()?;
        for (name, value) in self.headers {
            let value = HeaderValue::try_from(BASE64_STANDARD.decode(value).ok()?).ok()?;
            response.headers_mut().append(HeaderName::try_from(name).ok()?, value);
        }
        Some(response)
    }
}

/// The committed record of a key.
pub(super) enum Found {
    /// The key is free again.
    Nothing,
    OtherRequest,
    Answer(Response),
}

impl Key {
    /// Inserts the key. It waits for a transaction that has inserted it too, and fails with
    /// `Duplicate` if that commits.
    pub(super) async fn claim(&self, db: &Db) -> db::Result<()> {
        let table = Store::of(db).table(TABLE);
        let sql = format!(
            "INSERT INTO {table} (id, fingerprint, answer, expires_at) VALUES (?, ?, '', 0)"
        );
        db.internal().execute(&sql, (&self.id, &self.fingerprint)).await.map(drop)
    }

    /// Frees a claimed key without a response.
    pub(super) async fn release(&self, db: &Db) -> db::Result<()> {
        let sql = format!("DELETE FROM {} WHERE id = ?", Store::of(db).table(TABLE));
        db.internal().execute(&sql, (&self.id,)).await.map(drop)
    }

    /// Stores the response for a claimed key.
    pub(super) async fn complete(
        &self,
        db: &Db,
        response: &http::Response<Bytes>,
        is_undone: bool,
        keep: Duration,
        tenants: BTreeSet<String>,
    ) -> db::Result<()> {
        // A record that states its tenant must stay when another tenant is deleted.
        let owners = if self.tenant.id().is_some() {
            Vec::new()
        } else {
            tenants.into_iter().map(|tenant| Owner { tenant }).collect()
        };
        let headers = response.headers().iter();
        let answer = Answer {
            status: response.status().as_u16(),
            headers: headers
                .map(|(name, value)| (name.to_string(), BASE64_STANDARD.encode(value)))
                .collect(),
            body: BASE64_STANDARD.encode(response.body()),
            undone: Some(is_undone),
            retry: self.retry,
            tenant: self.tenant.id().cloned(),
            owners,
        };
        let answer =
            serde_json::to_string(&answer).map_err(|error| db::Error::Other(error.into()))?;

        let store = Store::of(db);
        let keep = keep.as_millis();
        let table = store.table(TABLE);
        let now = store.now();
        let sql =
            format!("UPDATE {table} SET answer = ?, expires_at = {now} + {keep} WHERE id = ?");
        db.internal().execute(&sql, (answer, &self.id)).await.map(drop)
    }

    /// Reads the record, and deletes it if it has expired or is to be replaced.
    pub(super) async fn find(&self, db: &Db) -> db::Result<Found> {
        let store = Store::of(db);
        let table = store.table(TABLE);
        let now = store.now();
        let sql =
            format!("SELECT fingerprint, answer FROM {table} WHERE id = ? AND expires_at > {now}");
        let Some((fingerprint, answer)) =
            db.internal().query::<(String, String)>(&sql, (&self.id,)).await?.pop()
        else {
            let sql = format!("DELETE FROM {table} WHERE id = ? AND expires_at <= {now}");
            db.internal().execute(&sql, (&self.id,)).await?;
            return Ok(Found::Nothing);
        };

        if fingerprint != self.fingerprint {
            return Ok(Found::OtherRequest);
        }
        let recorded: Option<Answer> = serde_json::from_str(&answer).ok();
        let tenant = recorded.as_ref().and_then(|answer| answer.tenant.as_ref());
        if tenant.is_some() && tenant != self.tenant.id() {
            return Ok(Found::OtherRequest);
        }

        // A later retry replaces a refusal. A request without a number is earlier than any retry.
        if let Some(recorded) = &recorded
            && recorded.retry < self.retry
            && recorded.is_undone()
        {
            // Delete only this answer, because another request may have recorded a success by now.
            let sql = format!("DELETE FROM {table} WHERE id = ? AND answer = ?");
            db.internal().execute(&sql, (&self.id, &answer)).await?;
            return Ok(Found::Nothing);
        }

        let Some(response) = recorded.and_then(Answer::into_response) else {
            let message = format!("the answer in row `{}` of {table} is damaged", self.id);
            return Err(db::Error::Other(message.into()));
        };
        Ok(Found::Answer(response))
    }
}

/// Deletes expired keys in the background, at most once a minute.
pub(super) fn clean_up(db: &Db) {
    Store::of(db).expire(TABLE);
}
