//! Types that serde alone doesn't decode as their schema says.

use doudou_rt::{Result, Upload};
use rust_decimal::Decimal;
use serde::{Deserialize, Serialize};

#[doudou_rt::service]
pub trait Contract {
    async fn post_any(&self, any: Any) -> Result<Any> {
        Ok(any)
    }

    async fn post_point(&self, point: Point) -> Result<Point> {
        Ok(point)
    }

    async fn post_part(&self, file: Upload, inner: Inner) -> Result<String> {
        Ok(format!("{:?} {inner:?}", file.file_name()))
    }

    async fn post_price(&self, price: Decimal, scale: Option<f32>) -> Result<String> {
        Ok(format!("{price} {scale:?}"))
    }
}

#[derive(Debug, Serialize, Deserialize, doudou_rt::Schema)]
pub enum Any {
    Outer(Outer),
    Adjacent(Adjacent),
    Untagged(Untagged),
    Optional {
        #[serde(flatten)]
        point: Option<Point>, // doudou: keep
    },
    Flat {
        #[serde(flatten)]
        inner: Inner,
    },
    Took(std::time::Duration),
    Fields {
        #[schema(required)]
        a: Option<u8>,
        #[schema(nullable = false)]
        #[serde(skip_serializing_if = "Option::is_none")]
        b: Option<u8>,
    },
    Time(chrono::NaiveTime),
    Local(chrono::NaiveDateTime),
    Price(Decimal),
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "type")]
pub enum Outer {
    A { inner: Inner },
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "type")]
pub enum Inner {
    Unit,
    Point(Point),
    Float { f: f32 },
    Side { side: Side },
}

#[derive(Debug, Serialize, Deserialize)]
pub enum Side {
    Left,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "t", content = "c")]
pub enum Adjacent {
    Point(Point),
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Untagged {
    Integer(u8),
    Float(f64),
    Point(Point),
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Point {
    pub x: i64,
}
