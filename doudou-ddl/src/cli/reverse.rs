//! The `sync --reverse` command: tables → structs.

use std::collections::HashSet;
use std::path::{Path, PathBuf};

use doudou_build::syntax::package_settings;
use doudou_ddl::emit::{EmitError, FileEdit, list_as_external, update_for_rows, write};
use doudou_ddl::model::Mapping;
use doudou_ddl::parse::{CRUD_PREFIX, external_tables, manifest_path};
use doudou_ddl::{Parsed, Schema};
use doudou_schema::connection::{Connection, Waits};
use doudou_schema::declared::{Described, Table};
use doudou_schema::naming::Naming;
use doudou_schema::plan::Kept;
use doudou_schema::release::records::unsynced_fields;
use doudou_schema::release::undone_declarations;
use doudou_schema::reverse::{self, Reversed};

use super::arguments::Sync;
use super::outcome::{Failure, Outcome};
use super::session::Session;
use super::{domain, edits, output, selection, text};

/// Edits or creates the structs, so that they match the tables.
pub(crate) async fn reverse(session: &Session<'_>, arguments: &Sync) -> Result<Outcome, Failure> {
    let folder = domain::target(session.common.domain.as_deref());
    let parsed = if folder.exists() { domain::read(&folder, session)? } else { Parsed::default() };
    let command = Reverse { session, arguments, folder, parsed };

    let read = async |connection: &mut Connection| Box::pin(command.read_tables(connection)).await;
    let Tables { reversed, fresh, unsynced_fields, naming } =
        session.connected(Waits::default(), read).await?;
    let Reversed { described, optional, warnings, .. } = reversed;
    let Described { tables, omitted, approximate } = described;

    output::warn(warnings);
    output::warn(unsynced_fields.iter().map(|field| {
        format!("`{field}` has no column, so it stops being stored; if it is new, run `sync` first")
    }));
    if !command.confirm(&naming, &tables, &unsynced_fields)? {
        output::tell("nothing was changed");
        return Ok(Outcome::Refused);
    }

    let folder = &command.folder;
    let mut edits = update_for_rows(
        folder,
        &session.prefix,
        &command.parsed,
        &tables,
        fresh.as_deref(),
        optional,
        &omitted_prefix(folder),
    )
    .map_err(|error| failed(&error))?;
    edits.extend(command.list_new_tables_as_external(&naming, &tables));
    let creates_domain = !folder.exists() && !edits.is_empty();
    if !arguments.dry_run {
        write(&edits).map_err(|error| failed(&error))?;
    }

    command.print_edits(&edits, &omitted)?;
    if !approximate.is_empty() {
        session.note(&format!(
            "another tool made `{}`: the structs fit the rows, but `sync` would convert these \
             tables; `DB_SYNC=off` uses them as they are",
            approximate.join("`, `")
        ));
    }
    if creates_domain {
        session.note(&format!(
            "{} is new: declare it with `mod` in its parent module",
            folder.display()
        ));
    }
    Ok(Outcome::Done)
}

/// The inputs of the command.
struct Reverse<'a> {
    session: &'a Session<'a>,
    arguments: &'a Sync,
    /// The folder or file of the structs. It may not exist yet.
    folder: PathBuf,
    /// The existing structs.
    parsed: Parsed,
}

/// The tables as the command has read them from the database.
struct Tables {
    /// The tables that the structs are to match.
    reversed: Reversed,
    /// For `--overwrite`: the tables, described without regard to the existing structs.
    fresh: Option<Vec<Table>>,
    /// The fields that have no column.
    unsynced_fields: Vec<String>,
    naming: Naming,
}

impl Reverse<'_> {
    /// Whether `--tables` names the table, or is absent.
    fn is_chosen(&self, naming: &Naming, table: &Table) -> bool {
        selection::is_chosen(naming, &self.arguments.tables, &self.session.prefix, table)
    }

    async fn read_tables(&self, connection: &mut Connection) -> Result<Tables, Failure> {
        let prefix = &*self.session.prefix;
        let declared = &self.parsed.schema.tables;
        let mapping = domain::mapping(&self.folder);
        let naming = connection.naming();

        let stored = self.describe_stored(connection, &naming, mapping).await?;
        if !declared.is_empty() {
            // Discard the warnings, because the next description repeats those that matter.
            connection.take_warnings();
        }
        let mut reversed = reverse::describe(connection, declared, prefix, &stored).await?;
        let described = &mut reversed.described;
        self.keep_external_instants(connection, &naming, &mut described.tables);

        if self.arguments.views || !self.folder.exists() {
            let mut views = reverse::views(connection, prefix, mapping).await?;
            // An ordinary struct with such a name may await a rename.
            views.tables.retain(|view| naming.find(declared, &naming.of(view)).is_none());
            described.tables.append(&mut views.tables);
            described.omitted.append(&mut views.omitted);
        }
        self.select(&naming, described)?;
        output::warn(connection.take_warnings());

        let fresh = if self.arguments.overwrite {
            Some(reverse::describe(connection, &[], prefix, &stored).await?.described.tables)
        } else {
            None
        };
        let unsynced_fields = unsynced_fields(connection, declared, &described.tables).await?;
        Ok(Tables { reversed, fresh, unsynced_fields, naming })
    }

    /// Describes the chosen tables without regard to their structs.
    async fn describe_stored(
        &self,
        connection: &mut Connection,
        naming: &Naming,
        mapping: Mapping,
    ) -> Result<Described, Failure> {
        let prefix = &*self.session.prefix;
        let declared = &self.parsed.schema.tables;
        // A struct may name a table without the prefix.
        let mut names =
            declared.iter().flat_map(|table| table.renamed_from.iter().chain([&table.name]));
        let scope = if names.all(|name| name.starts_with(prefix)) { prefix } else { "" };
        let mut stored = connection.describe(&[], scope, mapping).await?;
        selection::leave_out(self.session, naming, declared, &mut stored);

        // Only the chosen tables need a scan. One may still have the former name of its struct.
        let chosen = declared.iter().filter(|table| self.is_chosen(naming, table));
        let former: Vec<_> = chosen.flat_map(|table| naming.former(table)).collect();
        stored
            .tables
            .retain(|table| self.is_chosen(naming, table) || former.contains(&naming.of(table)));
        Ok(stored)
    }

    /// Applies [`reverse::keep_instants`] to each external table that has a struct.
    fn keep_external_instants(
        &self,
        connection: &Connection,
        naming: &Naming,
        tables: &mut [Table],
    ) {
        let external = external_tables(&self.folder);
        for table in tables {
            if naming.is_listed(&external, &self.session.prefix, &table.full_name().to_string())
                && let Some(declared) = naming.find(&self.parsed.schema.tables, &naming.of(table))
            {
                reverse::keep_instants(connection, table, declared);
            }
        }
    }

    /// Reduces a description to the tables whose structs are to be written or edited, and then adds
    /// the structs that `--tables` doesn't name.
    fn select(&self, naming: &Naming, described: &mut Described) -> Result<(), Failure> {
        let Schema { tables: declared, views, .. } = &self.parsed.schema;
        described.approximate.retain(|name| naming.find(views, &naming.parse(name)).is_none());
        selection::leave_out(self.session, naming, declared, described);
        selection::only(naming, &self.arguments.tables, &self.session.prefix, described)?;

        // Each other struct is compared with its own declaration, so it stays as it is.
        let others = declared.iter().filter(|table| !self.is_chosen(naming, table));
        described.tables.extend(others.cloned());
        Ok(())
    }

    /// Asks for confirmation if the structs would lose fields or declarations that the tables lack.
    /// Returns `false` if the user declines.
    fn confirm(
        &self,
        naming: &Naming,
        tables: &[Table],
        unsynced_fields: &[String],
    ) -> Result<bool, Failure> {
        let may_ask = !self.arguments.dry_run && !self.arguments.yes && output::can_ask();
        let kind = self.session.database()?.kind();
        let undone = undone_declarations(kind, naming, &self.parsed.schema.tables, tables);
        let loses_nothing = unsynced_fields.is_empty() && undone.is_empty();
        if !may_ask || loses_nothing {
            return Ok(true);
        }

        // Only the question needs these warnings. Otherwise the list of edits shows the same.
        output::warn(undone);
        Ok(output::confirm("edit the structs?")?)
    }

    /// Returns the edit that adds the tables without a struct to `external-tables`, if the package
    /// has such a list.
    fn list_new_tables_as_external(&self, naming: &Naming, tables: &[Table]) -> Option<FileEdit> {
        let structs = self.parsed.schema.tables.iter().chain(&self.parsed.schema.views);
        let known: HashSet<_> = structs.map(|table| naming.of(table)).collect();
        let new = tables.iter().filter(|table| !known.contains(&naming.of(table)));
        list_as_external(&self.folder, &self.session.prefix, new)
    }

    /// Prints the edits and the skipped tables. With `--quiet`, only warns about those tables.
    fn print_edits(&self, edits: &[FileEdit], skipped: &[Kept]) -> Result<(), Failure> {
        let dry_run = self.arguments.dry_run;
        if !self.session.common.quiet || dry_run {
            let changes = edits::edits(edits, dry_run);
            output::print(&format!("{changes}{}{}\n", text::kept(skipped), summary(edits)))?;
        } else {
            output::warn(
                skipped.iter().map(|kept| format!("`{}` is skipped: {}", kept.table, kept.reason)),
            );
        }
        Ok(())
    }
}

/// Returns the prefix that the project's structs omit, as `doudou crud` remembers it.
fn omitted_prefix(domain: &Path) -> String {
    let settings = manifest_path(domain).parent().map_or_default(package_settings);
    settings.into_iter().find(|(key, _)| key == CRUD_PREFIX).map_or_default(|(_, value)| value)
}

fn failed(error: &EmitError) -> Failure {
    Failure::new(error.to_string())
}

fn summary(edits: &[FileEdit]) -> String {
    let new = edits.iter().filter(|edit| edit.before.is_none()).count();
    let changed =
        |edit: &&FileEdit| edit.before.as_ref().is_some_and(|before| *before != edit.after);
    match (new, edits.iter().filter(changed).count()) {
        (0, 0) if !edits.is_empty() => "no file changes: see the lines with `!`".to_owned(),
        (0, 0) => "nothing to do: the structs match the tables".to_owned(),
        (new, changed) => format!("{new} to create, {changed} to change"),
    }
}
