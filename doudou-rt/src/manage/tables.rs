//! The versions that use the database, and the changes of its tables that are still pending.

use doudou_db::__private::{Difference, Survey, Verdict};
use serde_json::{Value, json};

use super::html::Html;
use super::settings::with_code;
use super::times::Span;

pub(super) const INTRO: &str = "The versions that use the database, and the changes that wait for \
                                them. Also as <a href=\"tables.json\">JSON</a>.";

/// The state of each database on which this process has started a version, with that version's id.
pub(super) struct Tables(Vec<(String, doudou_db::Result<Survey>)>);

/// Returns the word for the state of a change.
fn state(difference: &Difference) -> &'static str {
    match difference.verdict {
        Verdict::Waits { .. } => "postponed",
        Verdict::Left(_) | Verdict::Refused(_) => "left as it is",
        _ => "due",
    }
}

impl Tables {
    /// Reads the databases.
    pub(super) async fn read() -> Self {
        Self(doudou_db::__private::surveys(None).await)
    }

    pub(super) fn html(&self) -> Html {
        let mut html = Html::default();
        if self.0.is_empty() {
            html.push(&Html::paragraph(&with_code(
                "This service records no versions: it doesn’t call `Db::release`.",
            )));
        }
        for (own, survey) in &self.0 {
            let survey = match survey {
                Ok(survey) => survey,
                Err(error) => {
                    html.push(&Html::paragraph(&Html::text(error)));
                    continue;
                }
            };
            html.push(&Html::heading("Pending changes"));
            let changes = survey.differences().iter().map(|difference| {
                let caution = difference.caution.iter().map(|caution| format!("; {caution}"));
                let reason = format!("{}{}", difference.verdict, caution.collect::<String>());
                [
                    Html::code(&difference.table),
                    with_code(&difference.change),
                    Html::text(state(difference)),
                    with_code(&reason),
                ]
            });
            html.push(&match survey.differences() {
                [] => Html::paragraph(&Html::text("None.")),
                _ => Html::table(["Table", "Change", "State", "Reason"], changes),
            });
            html.push(&Html::heading("Versions"));
            let versions = survey.versions().map(|version| {
                let state = match version.needed_for {
                    _ if version.id == *own => Html::badge("set", "this one"),
                    Some(time) => {
                        Html::text(format_args!("will be kept working for {}", Span(time)))
                    }
                    None => Html::faint("gone"),
                };
                [
                    Html::text(version.label()),
                    Html::text(format_args!("{} ago", Span(version.absent_for))),
                    state,
                ]
            });
            html.push(&Html::table(["Version", "Last seen", "State"], versions));
        }
        html
    }

    pub(super) fn json(&self) -> Value {
        let databases = self.0.iter().map(|(own, survey)| {
            let survey = match survey {
                Ok(survey) => survey,
                Err(error) => return json!({ "error": error.to_string() }),
            };
            let pending = survey.differences().iter().map(|difference| {
                let versions = match &difference.verdict {
                    Verdict::Waits { versions, .. } => &versions[..],
                    _ => &[],
                };
                json!({
                    "table": difference.table,
                    "change": difference.change,
                    "state": state(difference),
                    "reason": difference.verdict.to_string(),
                    "waitsFor": versions,
                    "caution": difference.caution,
                })
            });
            let versions = survey.versions().map(|version| {
                json!({
                    "service": version.service,
                    "version": version.name,
                    "id": version.id,
                    "isThis": version.id == *own,
                    "absentSeconds": version.absent_for.as_secs(),
                    "keptSeconds": version.needed_for.map(|time| time.as_secs()),
                })
            });
            json!({ "pending": pending.collect::<Value>(), "versions": versions.collect::<Value>() })
        });
        json!({ "databases": databases.collect::<Value>() })
    }
}
