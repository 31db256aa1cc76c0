//! The payload of a generated job: a JSON object with a member per argument.

use std::collections::BTreeMap;
use std::fmt;

use doudou_jobs::{Attempt, Failure, Job};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::value::{RawValue, to_raw_value};

/// The arguments of a job, each as JSON.
#[derive(Default)]
#[must_use]
pub struct Arguments {
    values: BTreeMap<String, Box<RawValue>>,
    /// The first argument that can't be stored, and the reason.
    mistake: Option<(&'static str, serde_json::Error)>,
}

impl Arguments {
    /// Creates an empty list.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a value. One that couldn't be read back, such as NaN, makes the job fail to be stored.
    pub fn with<T: Serialize + DeserializeOwned>(mut self, name: &'static str, value: &T) -> Self {
        let readable = |json: Box<RawValue>| serde_json::from_str::<T>(json.get()).map(|_| json);
        match to_raw_value(value).and_then(readable) {
            Ok(json) => drop(self.values.insert(name.to_owned(), json)),
            Err(error) => drop(self.mistake.get_or_insert((name, error))),
        }
        self
    }

    /// Makes a job of a kind.
    pub fn into_job(self, kind: &'static str) -> Job {
        match self.mistake {
            None => Job::new(kind, &self.values),
            Some((name, error)) => Job::refused(doudou_db::Error::Unsupported(format!(
                "the argument `{name}` of the job `{kind}` can't be written as JSON and read back: \
                 {error}"
            ))),
        }
    }

    /// Reads the arguments of an attempt.
    pub fn of(attempt: &Attempt) -> Result<Self, Failure> {
        Ok(Self { values: attempt.decode()?, mistake: None })
    }

    /// Reads a value. A missing one counts as `null`. An error is retried, since another version
    /// may be able to read the value.
    pub fn get<T: DeserializeOwned>(&self, name: &str) -> Result<T, Failure> {
        let json = self.values.get(name);
        serde_json::from_str(json.map_or("null", |json| json.get())).map_err(|error| match json {
            Some(_) => Failure::retry(format!("cannot decode the argument `{name}`: {error}")),
            None => Failure::retry(format!("cannot decode the arguments: `{name}` is missing")),
        })
    }
}

/// Omits the values, which may be secret.
impl fmt::Debug for Arguments {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.values.keys()).finish()
    }
}
