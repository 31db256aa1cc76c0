use std::collections::BTreeMap;

use doudou_rt::{Error, Problem};
use serde::{Deserialize, Serialize};

/// The body of every error, such as `{"errors": {"email": ["can't be blank"]}}`.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Errors {
    pub errors: BTreeMap<String, Vec<String>>,
}

/// Returns an error that the caller sees as `{"errors": {subject: [message]}}`.
pub fn refuse(status: u16, subject: &str, message: &str) -> Error {
    Problem::new(status).with("subject", subject).with_detail(message).into()
}

/// An item of the `errors` of an invalid request.
#[derive(Deserialize)]
struct Violation {
    pointer: String,
    detail: String,
    min: Option<f64>,
}

impl From<Problem> for Errors {
    fn from(problem: Problem) -> Self {
        let mut errors = BTreeMap::<String, Vec<String>>::new();
        let violations: Vec<Violation> = problem.get("errors").unwrap_or_default();
        for Violation { pointer, detail, min } in violations {
            let field = pointer.split('/').nth(2).unwrap_or("body");
            let messages = errors.entry(field.into()).or_default();
            match min {
                Some(1.0) => messages.insert(0, "can't be blank".into()),
                _ => messages.push(detail),
            }
        }
        let member = |name| problem.get::<String>(name).unwrap_or_default();
        let detail = problem.detail.as_deref().unwrap_or(&problem.title);
        let (subject, message) = match (problem.code(), problem.get("subject")) {
            (Some("Duplicate"), _) => {
                (member("index").replace("_idx", ""), "has already been taken")
            }
            _ if !errors.is_empty() => return Self { errors },
            (_, Some(subject)) => (subject, detail),
            (Some("NotFound"), _) => (member("table").replace("user", "profile"), "not found"),
            (Some("WrongPassword"), _) => ("credentials".into(), "invalid"),
            _ if problem.status == 401 => ("token".into(), detail),
            _ => ("body".into(), detail),
        };
        Self { errors: [(subject, vec![message.into()])].into() }
    }
}
