//! The file of a saved plan: a heading, the plan as text, the data for `sync` as JSON, and a checksum.
//!
//! The checksum covers the text too, so that an edited statement is an error instead of being
//! ignored. While a run is unfinished, `FILE.progress` says so. For another database than the plan's
//! own, that name also has a hash of the database.

use std::cell::OnceCell;
use std::fs;
use std::path::{Path, PathBuf};

use doudou_schema::release::{Identity, SavedPlan, Snapshot, fingerprint};
use serde::{Deserialize, Serialize};

use super::arguments::Compare;
use super::outcome::Failure;
use super::output;

const HEADING: &str = "doudou-ddl plan, format ";
/// Incremented on incompatible changes.
const FORMAT: &str = "1";
const DATA: &str = "\nThe rest is for `doudou-ddl sync --plan`.\n";
const CHECKSUM: &str = "\nchecksum: ";

/// The data of a saved plan.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Content {
    /// The server and the database, without the account.
    pub(crate) database: String,
    /// Empty in the plans of earlier releases, which know only the address.
    #[serde(default)]
    pub(crate) identity: Identity,
    pub(crate) prefix: String,
    /// The parameters of the time zone. `None` in the plans of earlier releases.
    #[serde(default)]
    pub(crate) zone: Option<String>,
    pub(crate) options: Compare,
    /// Whether the text shows the options, which that of earlier releases doesn't.
    #[serde(default)]
    pub(crate) shows_options: bool,
    /// The tables to create for jobs, logins and topics.
    pub(crate) own_tables: Vec<String>,
    pub(crate) plan: SavedPlan,
}

impl Content {
    /// Returns the whole file for the plan that people read as `text`.
    pub(crate) fn write(&self, text: &str) -> serde_json::Result<String> {
        let data = serde_json::to_string_pretty(self)?;
        let body = tidy(&format!("{HEADING}{FORMAT}\n{text}{DATA}{data}"));
        Ok(format!("{body}{CHECKSUM}{}\n", fingerprint(&[&body])))
    }
}

/// Removes the white space that editors and mail programs add or remove.
fn tidy(text: &str) -> String {
    let lines = text.trim_start_matches('\u{feff}').trim().lines();
    lines.map(str::trim_end).collect::<Vec<_>>().join("\n")
}

/// A saved plan that has been read.
#[derive(Debug)]
pub(crate) struct PlanFile {
    pub(crate) content: Content,
    checksum: String,
    path: PathBuf,
    /// The progress file, if the plan runs on another database than its own.
    other_progress: OnceCell<PathBuf>,
}

impl PlanFile {
    pub(crate) fn read(path: &Path) -> Result<Self, Failure> {
        let fail = |problem: &str| Failure::new(format!("{} {problem}", path.display()));
        let damaged =
            |cause: &str| fail(&format!("is damaged: {cause}; restore it, or save a new plan"));
        let bytes = fs::read(path).map_err(|error| fail(&format!("can't be read: {error}")))?;
        let text = tidy(&doudou_text::encoding::decode(&bytes).map_err(damaged)?);
        match text.lines().next().and_then(|line| line.strip_prefix(HEADING)) {
            Some(FORMAT) => {}
            Some(other) => {
                return Err(fail(&format!(
                    "has the format {other:.9}, but this doudou-ddl reads only {FORMAT}: use the \
                     version that saved it"
                )));
            }
            None => {
                return Err(fail(
                    "is not a saved plan: make one with `plan --out FILE`, without `--format`",
                ));
            }
        }
        let (body, checksum) =
            text.rsplit_once(CHECKSUM).ok_or_else(|| damaged("its end is missing"))?;
        let data = match body.rsplit_once(DATA) {
            Some((_, data)) if fingerprint(&[body]) == checksum => data,
            _ => return Err(damaged("it was changed after it had been saved")),
        };
        let content = serde_json::from_str(data).map_err(|error| damaged(&error.to_string()))?;
        let checksum = checksum.to_owned();
        let path = path.to_owned();
        Ok(Self { content, checksum, path, other_progress: OnceCell::new() })
    }

    /// Returns the plan with its progress on the database at `place`.
    ///
    /// # Errors
    /// The reason why it was saved for another database, unless the caller `allows_any_database`.
    pub(crate) fn plan_for(
        &self,
        place: &str,
        identity: &Identity,
        allows_any_database: bool,
    ) -> Result<SavedPlan, String> {
        let Content { database, plan, .. } = &self.content;
        let is_same_address = database == place;
        if !self.content.identity.is(identity, is_same_address) {
            if !allows_any_database {
                let now = if is_same_address {
                    "that address leads to another server now".to_owned()
                } else {
                    format!("the database is {place}")
                };
                return Err(format!(
                    "the plan was saved for {database}, but {now}; if you mean to apply it here, as \
                     after a rehearsal or a failover, pass --any-database"
                ));
            }
            let hash = identity.key(place);
            self.other_progress
                .get_or_init(|| progress_file(&self.path.with_added_extension(hash)));
        }

        let mut plan = plan.clone();
        let noted = fs::read(self.progress()).unwrap_or_default();
        // A progress file with another checksum belongs to another plan.
        if let Ok((checksum, tables)) = serde_json::from_slice::<(String, _)>(&noted)
            && checksum == self.checksum
        {
            plan.resume(tables);
        }
        Ok(plan)
    }

    fn progress(&self) -> PathBuf {
        self.other_progress.get().cloned().unwrap_or_else(|| progress_file(&self.path))
    }

    /// Notes that the run has finished.
    pub(crate) fn finish(&self) {
        let _ = fs::remove_file(self.progress());
    }

    /// Notes that a run is unfinished. `tables` is the state in which it has stopped, or `None` if
    /// that isn't known, as at its start.
    pub(crate) fn note_progress(&self, tables: Option<&Snapshot>) {
        let noted = serde_json::json!([self.checksum, tables]).to_string();
        let progress = self.progress();
        if let Err(error) = fs::write(&progress, noted) {
            output::warn([format!(
                "{} can't be written, so an interrupted run may need a new plan: {error}",
                progress.display()
            )]);
        }
    }
}

fn progress_file(plan: &Path) -> PathBuf {
    plan.with_added_extension("progress")
}

/// Forgets the unfinished run of the plan in this file, if there is one.
pub(crate) fn forget_progress(plan: &Path) {
    let _ = fs::remove_file(progress_file(plan));
}
