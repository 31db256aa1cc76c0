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
            let changes = survey.differences().iter().map(|it| {
                let caution = it.caution.iter().map(|caution| format!("; {caution}"));
                let reason = format!("{}{}", it.verdict, String::from_iter(caution));
                [
                    Html::code(&it.table),
                    with_code(&it.change),
                    Html::text(state(it)),
                    with_code(&reason),
                ]
            });
            html.push(&match survey.differences() {
                [] => Html::paragraph(&Html::text("None.")),
                _ => Html::table(["Table", "Change", "State", "Reason"], changes),
            });
            html.push(&Html::heading("Versions"));
            let versions = survey.versions().map(|it| {
                let state = match it.needed_for {
                    _ if it.id == *own => Html::badge("set", "this one"),
                    Some(time) => {
                        Html::text(format_args!("will be kept working for {}", Span(time)))
                    }
                    None => Html::faint("gone"),
                };
                [
                    Html::text(it.label()),
                    Html::text(format_args!("{} ago", Span(it.absent_for))),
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
            let pending = survey.differences().iter().map(|it| {
                let versions = match &it.verdict {
                    Verdict::Waits { versions, .. } => &versions[..],
                    _ => &[],
                };
                json!({
                    "table": it.table,
                    "change": it.change,
                    "state": state(it),
                    "reason": it.verdict.to_string(),
                    "waitsFor": versions,
                    "caution": it.caution,
                })
            });
            let versions = survey.versions().map(|it| {
                json!({
                    "service": it.service,
                    "version": it.name,
                    "id": it.id,
                    "isThis": it.id == *own,
                    "absentSeconds": it.absent_for.as_secs(),
                    "keptSeconds": it.needed_for.map(|time| time.as_secs()),
                })
            });
            json!({ "pending": Value::from_iter(pending), "versions": Value::from_iter(versions) })
        });
        json!({ "databases": Value::from_iter(databases) })
    }
}
