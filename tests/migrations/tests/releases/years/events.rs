//! The events of a year: releases, rollbacks, hotfixes, commands, restores and development runs.

use std::collections::BTreeSet;
use std::sync::Arc;

use doudou_schema::release::{Role, compare_with};
use doudou_test_support::mysql_server::all_ignore_case;

use super::model::{Build, Year};
use super::probes::Probe;
use super::structs::Structs;
use super::syncs::Outcome;

impl Year {
    /// Runs one event a month. In the end, the tables must be those of a new database.
    pub(super) fn live(&mut self) {
        self.launch();
        for _ in 0..12 {
            if self.is_settled() && self.dice.one_in(3) {
                self.attach();
            }
            match self.dice.below(16) {
                0 => self.develop(),
                _ if self.is_settled() => self.release(&self.head()),
                1 | 2 => {
                    let build = self.dice.pick(&self.live);
                    self.restart(&build);
                }
                3 => self.restore(),
                4 | 5 => drop(self.command()),
                6 | 7 => self.settle(),
                choice if self.live.len() > 2 || choice == 8 && self.live.len() > 1 => {
                    let at = self.dice.below(self.live.len() - 1);
                    self.expire(at);
                    self.restart(&self.head());
                }
                9 if self.live.len() > 1 => self.hotfix(),
                10 => self.release(&Arc::clone(&self.live[0])),
                _ => self.release(&self.head()),
            }
            self.serve();
            self.probe_fills();
            self.check_attachments();
        }
        self.settle();
        self.serve();
    }

    fn launch(&mut self) {
        let structs = Structs::random(&mut self.dice);
        let first = self.build("the first release", structs, None, None);
        assert_eq!(self.start(&first, &[]), Outcome::Done);
        self.database.run("INSERT INTO owner (id) VALUES (1), (2)");
        self.builds.push(Arc::clone(&first));
        self.live.push(Arc::clone(&first));
        self.promise(&first, None);
        (0..3).for_each(|_| self.write(&first));
    }

    /// Makes a version, and adds the lines in which it differs from `base` to the story.
    fn build(
        &mut self,
        title: &str,
        structs: Structs,
        base: Option<&Build>,
        major: Option<i64>,
    ) -> Arc<Build> {
        let kind = self.database.kind;
        let serial = self.dice.serial();
        let major = major.unwrap_or(serial);
        let name = format!("{major}.0.{}", serial - major);
        let origin = base.map_or_default(|base| format!(", from {}", base.name));
        self.story.push(format!("{title} {name}{origin}"));
        let old = base.map_or_default(|base| base.structs.source(kind));
        let new = structs.source(kind);
        for (sign, own, other) in [('-', &old, &new), ('+', &new, &old)] {
            let lines = own.lines().filter(|line| !other.contains(line));
            self.story.extend(lines.map(|line| format!("  {sign} {}", line.trim())));
        }
        Arc::new(Build { serial, major, name, tables: structs.declare(kind), structs })
    }

    fn edited(&mut self, base: &Build, edits: usize) -> Structs {
        loop {
            let mut structs = base.structs.clone();
            if self.is_settled() && !self.dice.one_in(3) {
                structs.forget_history();
            }
            (0..edits).for_each(|_| structs.edit(&mut self.dice));
            if structs.can_follow(&base.structs) {
                return structs;
            }
        }
    }

    /// Releases edits of a live version under the highest number. An older base undoes later edits.
    fn release(&mut self, base: &Build) {
        let edits = self.dice.below(3) + usize::from(base.serial == self.head().serial);
        let structs = self.edited(base, edits);
        let build = self.build("release", structs, Some(base), None);
        let kind = self.database.kind;
        let findings =
            compare_with(kind, &base.tables, &base.name, &build.tables, BTreeSet::new()).findings;
        // `doudou diff` assumes that there are rows.
        let breaking = findings.iter().find(|found| {
            found.is_refusal() && (found.check == "unsafe-change" || !self.rows.is_empty())
        });
        // `doudou diff` knows neither the rows, nor other versions, nor the server's settings.
        let depends_on_server =
            all_ignore_case() && (base.structs.is_respelled || build.structs.is_respelled);
        let is_predictable =
            self.is_settled() && !self.has_violating_rows(&build) && !depends_on_server;
        let columns = self.database.columns();
        self.builds.push(Arc::clone(&build));
        let mut outcome = self.start_somehow(&build);
        let was_killed = outcome == Outcome::Killed;
        if was_killed && !self.dice.one_in(3) {
            self.serve();
            outcome = self.start(&build, &[]);
        }
        match outcome {
            Outcome::Killed => {}
            Outcome::Refused(reason) => {
                let is_explained = breaking.is_some() || names_attachment(&reason);
                assert!(
                    is_explained || !is_predictable,
                    "diff accepts a refused release: {reason}"
                );
                if !was_killed && columns == self.database.columns() {
                    self.builds.pop();
                }
                self.count("refused edits", edits);
            }
            Outcome::Done => {
                assert!(breaking.is_none() || !is_predictable, "the start accepts {breaking:?}");
                self.promise(&build, Some(base));
                for field in
                    build.structs.written().filter(|field| is_predictable && field.is_unique())
                {
                    self.promises.insert((build.serial, field.fact, Probe::Duplicate));
                }
                self.probe_constraints(&build);
                self.live.push(build);
                self.count("accepted edits", edits);
            }
        }
    }

    /// Releases an addition to the oldest live version, under a lower number than the latest.
    fn hotfix(&mut self) {
        let base = Arc::clone(&self.live[0]);
        let mut structs = base.structs.clone();
        structs.extend(&mut self.dice);
        // A hotfix can't add a column through the view of a renamed table.
        if self.builds[0].structs.table != structs.table {
            structs.fields.truncate(base.structs.fields.len());
        }
        let build = self.build("hotfix", structs, Some(&base), Some(base.major));
        self.builds.push(Arc::clone(&build));
        let outcome = self.start(&build, &[]);
        assert!(outcome == Outcome::Done, "the hotfix doesn't start: {outcome:?}");
        self.promise(&build, Some(&base));
        self.live.insert(1, build);
        self.count("hotfixes", 1);
    }

    /// Starts a live version again. For an older one, that is a rollback.
    fn restart(&mut self, build: &Build) {
        let mut outcome = self.start_somehow(build);
        if matches!(outcome, Outcome::Refused(_)) {
            // Only `Db::release` decides whether a version can do without a refused change.
            outcome = self.start(build, &[]);
        }
        assert!(
            !matches!(outcome, Outcome::Refused(_)),
            "{} doesn't restart: {outcome:?}",
            build.name
        );
        self.count("restarts", 1);
    }

    fn start_somehow(&mut self, build: &Build) -> Outcome {
        match self.dice.below(6) {
            0 => self.start(build, &[("DB_FINISH_RENAMES", "true")]),
            1 | 2 => self.start(build, &[]),
            _ => self.sync_in_steps(build, Role::Recorded),
        }
    }

    fn expire(&mut self, at: usize) {
        let name = &self.live.remove(at).name;
        self.story.push(format!("the window of {name} passes"));
        self.database.run(&format!(
            "UPDATE doudou_versions SET needed_until = 0, seen_at = seen_at - 86400000 WHERE name = '{name}'"
        ));
    }

    fn command(&mut self) -> Outcome {
        self.count("commands", 1);
        self.sync_in_steps(&self.head(), Role::Command)
    }

    /// Lets all windows pass, and runs the command. Only rows and attached objects may hold it up.
    fn settle(&mut self) {
        let head = self.head();
        while self.live.len() > 1 {
            self.expire(0);
        }
        while !self.is_settled() {
            let has_violations = self.has_violating_rows(&head);
            let outcome = self.command();
            self.read();
            self.check_attachments();
            match outcome {
                Outcome::Killed => self.serve(),
                Outcome::Done => {
                    self.assert_finished(&head);
                    self.builds = vec![Arc::clone(&head)];
                    self.promise(&head, None);
                }
                Outcome::Refused(reason)
                    if names_attachment(&reason) && !self.attachments.is_empty() =>
                {
                    self.detach();
                }
                Outcome::Refused(reason) => {
                    assert!(has_violations, "the command doesn't finish: {reason}");
                    self.story.push("the rows are corrected".to_owned());
                    for id in self.rows.keys().copied().collect::<Vec<_>>() {
                        let row = self.ordinary_row(&head);
                        self.database.run(&head.update(id, &row));
                        self.rows.insert(id, row);
                    }
                }
            }
        }
    }

    /// Leaves the database as a restore does that lacks a version's record, or the triggers and views.
    fn restore(&mut self) {
        let build = self.dice.pick(&self.live);
        self.count("restores", 1);
        if self.dice.one_in(3) {
            self.story.push(format!("a restore loses the record of {}", build.name));
            self.database
                .run(&format!("DELETE FROM doudou_versions WHERE name = '{}'", build.name));
            return self.send_heartbeat(&build);
        }
        self.story.push("a restore loses the triggers and views".to_owned());
        self.database.drops("doudou_", "item").iter().for_each(|sql| self.database.run(sql));
        // Only the version with the `fill` can restore its trigger. Others are refused until it starts.
        let mut waiting = self.live.clone();
        waiting.retain(|build| match self.start(build, &[]) {
            Outcome::Done => false,
            Outcome::Refused(reason) if reason.contains("its `fill`") => true,
            outcome => panic!("{} doesn't repair: {outcome:?}", build.name),
        });
        for build in waiting {
            let outcome = self.start(&build, &[]);
            assert!(outcome == Outcome::Done, "{} doesn't repair: {outcome:?}", build.name);
        }
    }

    /// Starts unreleased structs in development, on the database of production.
    fn develop(&mut self) {
        let base = self.dice.pick(&self.live);
        let structs = self.edited(&base, 2);
        let build = self.build("development run", structs, Some(&base), None);
        let columns = self.database.columns();
        self.start(&build, &[("GDD_ENV", "dev")]);
        assert!(columns == self.database.columns(), "a development run changes the tables");
        self.count("development runs", 1);
    }
}

fn names_attachment(reason: &str) -> bool {
    reason.contains("their_") || reason.contains("pg_monitor")
}
