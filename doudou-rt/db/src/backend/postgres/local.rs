//! Applies a statement's transaction-local settings before it runs, and restores the settings that
//! earlier statements of the transaction have changed.

use doudou_model::postgres::KEEP_PATH;
use doudou_model::postgres::names::string;

use super::exchange::Command;
use crate::sql::Settings;

/// Tracks the configuration parameters that the ORM has set for statements of the open transaction.
#[derive(Default)]
pub(super) struct Local {
    /// The name and the original value of each setting that was changed in this transaction.
    originals: Vec<(String, Option<String>)>,
    /// The settings that are in effect now. It is `None` before the first change, and after a
    /// rollback, which may have undone a change.
    current: Option<Settings>,
}

fn set(name: &str, value: Option<&str>) -> Command {
    let value = value.map_or("NULL".to_owned(), string);
    Command::Plain(format!("SELECT set_config({}, {value}, true)", string(name)).into())
}

impl Local {
    pub(super) fn is_used(&self) -> bool {
        !self.originals.is_empty()
    }

    #[inline]
    pub(super) fn differs(&self, wanted: &Settings) -> bool {
        (self.is_used() || !wanted.is_empty()) && self.current.as_ref() != Some(wanted)
    }

    pub(super) fn note_rollback(&mut self) {
        self.current = None;
    }

    pub(super) fn note_original(&mut self, name: String, value: Option<&[u8]>) {
        self.originals.push((name, value.map(|bytes| String::from_utf8_lossy(bytes).into_owned())));
    }

    /// Returns the commands that restore the original settings and then apply `wanted`. They must
    /// run before this is called again, because their responses supply the original values.
    pub(super) fn change(&mut self, wanted: &Settings) -> Vec<Command> {
        let resets = self.originals.iter().rev().map(|(name, value)| set(name, value.as_deref()));
        let mut commands: Vec<_> = resets.collect();

        for (name, _) in wanted {
            let is_known = self.originals.iter().any(|(known, _)| known == name);
            if !is_known {
                commands.push(Command::Original(name.clone()));
            }
        }

        if wanted.iter().any(|(name, _)| name.eq_ignore_ascii_case("role")) {
            commands.push(Command::Plain(KEEP_PATH.into()));
        }
        commands.extend(wanted.iter().map(|(name, value)| set(name, Some(value))));
        self.current = Some(wanted.clone());
        commands
    }
}
