use doudou_rt::{EventStream, Result};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

#[doudou_rt::service]
pub trait Results {
    async fn post_nothing(&self, answer: Answer<()>) -> Result<Answer<()>> {
        Ok(answer)
    }

    async fn post_outcome(&self, outcome: Outcome<()>) -> Result<Outcome<()>> {
        Ok(outcome)
    }

    async fn get_flat(&self) -> Result<Flat> {
        Ok(Flat { code: 1, value: () })
    }

    async fn get_mean(&self, count: f64) -> Result<Answer<f64>> {
        Ok(Answer { value: 0.0 / count, extra: Some(f64::NAN) })
    }

    async fn get_means(&self) -> Result<EventStream<f64>> {
        Ok(EventStream::new(futures_util::stream::iter([1.0, f64::INFINITY].map(Ok))))
    }

    async fn get_raw(&self) -> Result<EventStream<Box<RawValue>>> {
        let raw = RawValue::from_string("[\r\n1]".to_owned())?;
        Ok(EventStream::new(futures_util::stream::iter([Ok(raw)])))
    }
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Answer<T> {
    pub value: T,
    pub extra: Option<T>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Flat<T = ()> {
    pub code: u8,
    #[serde(flatten)]
    pub value: T,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "status")]
pub enum Outcome<T> {
    Done(T),
}
