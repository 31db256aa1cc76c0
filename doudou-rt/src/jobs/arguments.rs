//! The payload of a generated job: a JSON object with a member per argument.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Mutex, PoisonError};

use doudou_jobs::{Attempt, Failure, Job};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::value::{RawValue, to_raw_value};

/// Maximum number of ignored arguments that a process reports.
const MOST_REPORTED: usize = 100;

/// The arguments of a job, each as JSON.
#[derive(Default)]
#[must_use]
pub struct Arguments {
    values: BTreeMap<String, Box<RawValue>>,
    /// The first argument that can't be stored, and the reason.
    mistake: Option<(&'static str, serde_json::Error)>,
    unread: Unread,
}

/// The names of the stored values that the method hasn't read. It reports them when it is dropped.
#[derive(Default)]
struct Unread(Mutex<Vec<String>>);

impl Drop for Unread {
    fn drop(&mut self) {
        for argument in self.0.get_mut().unwrap_or_else(PoisonError::into_inner) {
            if doudou_text::is_first(module_path!(), argument, MOST_REPORTED) {
                tracing::warn!(
                    argument = argument.as_str(),
                    "the job's method lacks a stored argument, so its value is ignored; deploy a \
                     new argument to all workers before you pass a value for it"
                );
            }
        }
    }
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
            Ok(json) => {
                self.values.insert(name.to_owned(), json);
            }
            Err(error) => {
                self.mistake.get_or_insert((name, error));
            }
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
        let values: BTreeMap<String, Box<RawValue>> = attempt.decode()?;
        // An `on_failure` method declares only the arguments that it needs, so none is reported.
        let unread = if attempt.failure().is_some() {
            Vec::new()
        } else {
            let given = values.iter().filter(|(_, json)| json.get() != "null");
            given.map(|(name, _)| name.clone()).collect()
        };
        Ok(Self { values, mistake: None, unread: Unread(Mutex::new(unread)) })
    }

    /// Reads a value. A missing one counts as `null`. An error is retried, since another version
    /// may be able to read the value.
    pub fn get<T: DeserializeOwned>(&self, name: &str) -> Result<T, Failure> {
        let json = self.values.get(name);
        let value = serde_json::from_str::<T>(json.map_or("null", |json| json.get()));
        let mut unread = self.unread.0.lock().unwrap_or_else(PoisonError::into_inner);
        if value.is_ok() {
            unread.retain(|other| other != name);
        } else {
            // After an error the method doesn't run, so it ignores nothing.
            unread.clear();
        }
        value.map_err(|error| match json {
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
