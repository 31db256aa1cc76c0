use chrono::{DateTime, NaiveDate, NaiveDateTime, Utc};
use doudou_rt::{HttpDate, Result, Upload};
use rust_decimal::Decimal;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

pub type Outcome<T, E = doudou_rt::Error> = std::result::Result<T, E>;
pub type Listed<T> = Outcome<Vec<T>>;

/// Returns what it receives. The first six methods take the same values in different ways.
#[doudou_rt::service]
pub trait Senders {
    async fn get_query(
        &self,
        #[garde(range(max = 100))] max_grams: Option<u32>,
        note: Option<String>,
        fragile: Option<bool>,
        day: Option<NaiveDate>,
        at: Option<NaiveDateTime>,
        sent: Option<DateTime<Utc>>,
        size: Option<Size>,
        price: Option<Decimal>,
        ids: Vec<u64>,
    ) -> Outcome<Parcel> {
        Ok(Parcel { max_grams, note, fragile, day, at, sent, size, price, ids })
    }

    async fn post_form(
        &self,
        #[garde(range(max = 100))] max_grams: Option<u32>,
        note: Option<String>,
        fragile: Option<bool>,
        day: Option<NaiveDate>,
        at: Option<NaiveDateTime>,
        sent: Option<DateTime<Utc>>,
        size: Option<Size>,
        price: Option<Decimal>,
        ids: Vec<u64>,
    ) -> Result<Parcel> {
        Ok(Parcel { max_grams, note, fragile, day, at, sent, size, price, ids })
    }

    async fn post_parts(
        &self,
        #[garde(range(max = 100))] max_grams: Option<u32>,
        note: Option<String>,
        fragile: Option<bool>,
        day: Option<NaiveDate>,
        at: Option<NaiveDateTime>,
        sent: Option<DateTime<Utc>>,
        size: Option<Size>,
        price: Option<Decimal>,
        ids: Vec<u64>,
        label: Option<Upload>,
        files: Vec<Upload>,
        #[query] dry: Option<bool>,
    ) -> Result<Value> {
        let mut all = json!(Parcel { max_grams, note, fragile, day, at, sent, size, price, ids });
        all["label"] = json!(label.map(|file| file.size()));
        all["files"] = files.iter().map(Upload::size).collect();
        all["dry"] = json!(dry);
        Ok(all)
    }

    async fn get_struct(&self, filter: Parcel) -> Result<Parcel> {
        Ok(filter)
    }

    async fn get_flattened(&self, filter: Flattened) -> Result<Parcel> {
        Ok(filter.parcel)
    }

    async fn post_whole(
        &self,
        #[body(media_type = ["application/json", "application/x-www-form-urlencoded", "multipart/form-data"])]
        parcel: Parcel,
        dry: Option<bool>,
        scan: Option<Upload>,
    ) -> Result<Parcel> {
        let _ = (dry, scan);
        Ok(parcel)
    }

    async fn post_name(&self, file: Upload) -> Result<Value> {
        Ok(json!(file.file_name()))
    }

    async fn post_amount(&self, amount: Amount) -> Result<bool> {
        Ok(matches!(amount, Amount::Exact(_)))
    }

    async fn post_flattened(&self, body: Flattened) -> Result<Parcel> {
        Ok(body.parcel)
    }

    async fn delete_struct(&self, filter: Parcel) -> Result<Parcel> {
        Ok(filter)
    }

    async fn get_twins(&self, user_id: Option<u8>, userid: Option<u8>) -> Listed<Option<u8>> {
        Ok(vec![user_id, userid])
    }

    #[get("/head/{note}")]
    async fn head(
        &self,
        note: String,
        #[header] if_modified_since: Option<DateTime<Utc>>,
        #[cookie] max_grams: Option<u32>,
        #[cookie("__Host-id")] id: Option<u32>,
    ) -> Result<Dated> {
        let body = json!({"note": note, "sent": if_modified_since, "maxGrams": max_grams, "id": id});
        Ok(Dated { last_modified: if_modified_since.map(HttpDate::new), body })
    }

    async fn post_columns(
        &self,
        #[body(media_type = ["application/json", "application/x-www-form-urlencoded"])] row: Row,
    ) -> Result<Row> {
        Ok(row)
    }

    async fn get_columns(&self, row: Row) -> Result<Row> {
        Ok(row)
    }
}

#[derive(Debug, Serialize, Deserialize, garde::Validate)]
#[garde(allow_unvalidated)]
#[serde(rename_all = "camelCase")]
pub struct Parcel {
    #[garde(range(max = 100))]
    pub max_grams: Option<u32>,
    pub note: Option<String>,
    pub fragile: Option<bool>,
    pub day: Option<NaiveDate>,
    pub at: Option<NaiveDateTime>,
    pub sent: Option<DateTime<Utc>>,
    pub size: Option<Size>,
    pub price: Option<Decimal>,
    #[serde(default)]
    pub ids: Vec<u64>,
}

#[derive(Debug, Serialize, Deserialize, garde::Validate)]
pub struct Flattened {
    #[serde(flatten)]
    #[garde(dive)]
    pub parcel: Parcel,
}

#[derive(Debug, Serialize, Deserialize)]
pub enum Size {
    Small,
}

#[derive(Debug, doudou_rt::Schema)]
pub struct Dated {
    #[header]
    pub last_modified: Option<HttpDate>,
    #[body]
    pub body: Value,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Row {
    pub sum: Option<bigdecimal::BigDecimal>,
    pub day: Option<time::Date>,
    pub time: Option<time::Time>,
    pub at: Option<time::PrimitiveDateTime>,
    #[serde(default, with = "time::serde::rfc3339::option")]
    pub sent: Option<time::OffsetDateTime>,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Amount {
    Words(String),
    Exact(Decimal),
    Rough(f64),
}
