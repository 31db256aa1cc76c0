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
        for (this_version, survey) in &self.0 {
            match survey {
                Ok(survey) => {
                    html.push(&Html::heading("Pending changes"));
                    html.push(&changes_table(survey.differences()));
                    html.push(&Html::heading("Versions"));
                    html.push(&versions_table(survey, this_version));
                }
                Err(error) => html.push(&Html::paragraph(&Html::text(error))),
            }
        }
        html
    }

    pub(super) fn json(&self) -> Value {
        let databases = self.0.iter().map(|(this_version, survey)| match survey {
            Ok(survey) => database_json(survey, this_version),
            Err(error) => json!({ "error": error.to_string() }),
        });
        json!({ "databases": databases.collect::<Value>() })
    }
}

fn changes_table(differences: &[Difference]) -> Html {
    if differences.is_empty() {
        return Html::paragraph(&Html::text("None."));
    }
    let rows = differences.iter().map(|difference| {
        let caution = difference.caution.iter().map(|caution| format!("; {caution}"));
        let reason = format!("{}{}", difference.verdict, caution.collect::<String>());
        [
            Html::code(&difference.table),
            with_code(&difference.change),
            Html::text(state(difference)),
            with_code(&reason),
        ]
    });
    Html::table(["Table", "Change", "State", "Reason"], rows)
}

/// Renders the versions, and marks the one whose id is `this_version`.
fn versions_table(survey: &Survey, this_version: &str) -> Html {
    let rows = survey.versions().map(|version| {
        let state = if version.id == this_version {
            Html::badge("set", "this one")
        } else if let Some(time) = version.needed_for {
            Html::text(format_args!("will be kept working for {}", Span(time)))
        } else {
            Html::faint("gone")
        };
        [
            Html::text(version.label()),
            Html::text(format_args!("{} ago", Span(version.absent_for))),
            state,
        ]
    });
    Html::table(["Version", "Last seen", "State"], rows)
}

fn database_json(survey: &Survey, this_version: &str) -> Value {
    let pending: Value = survey.differences().iter().map(change_json).collect();
    let versions = survey.versions().map(|version| {
        json!({
            "service": version.service,
            "version": version.name,
            "id": version.id,
            "isThis": version.id == this_version,
            "absentSeconds": version.absent_for.as_secs(),
            "keptSeconds": version.needed_for.map(|time| time.as_secs()),
        })
    });
    json!({ "pending": pending, "versions": versions.collect::<Value>() })
}

fn change_json(difference: &Difference) -> Value {
    let waits_for = match &difference.verdict {
        Verdict::Waits { versions, .. } => &versions[..],
        _ => &[],
    };
    json!({
        "table": difference.table,
        "change": difference.change,
        "state": state(difference),
        "reason": difference.verdict.to_string(),
        "waitsFor": waits_for,
        "caution": difference.caution,
    })
}
