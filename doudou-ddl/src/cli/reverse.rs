//! The `sync --reverse` command: tables → structs.

use std::collections::HashSet;
use std::path::Path;

use doudou_build::syntax::package_settings;
use doudou_ddl::Parsed;
use doudou_ddl::emit::{EmitError, FileEdit, list_as_external, update_for_rows, write};
use doudou_ddl::model::Mapping;
use doudou_ddl::parse::{CRUD_PREFIX, external_tables, has_wide_columns, manifest_path};
use doudou_schema::connection::{Connection, Waits};
use doudou_schema::declared::{Described, Table};

use doudou_schema::release::records::unsynced_fields;
use doudou_schema::release::undone_declarations;
use doudou_schema::reverse::{self, Reversed};

use super::arguments::Sync;
use super::outcome::{Failure, Outcome};
use super::session::{CONFLICT_REFUSAL, Session};
use super::{domain, edits, output, selection, text};

pub(crate) async fn reverse(session: &Session<'_>, arguments: &Sync) -> Result<Outcome, Failure> {
    let folder = domain::target(session.common.domain.as_deref());
    let parsed = if folder.exists() { domain::read(&folder, session)? } else { Parsed::default() };
    if arguments.overwrite && !arguments.dry_run && session.has_conflict()? {
        return Err(Failure::new(CONFLICT_REFUSAL));
    }
    let mapping = if has_wide_columns(&folder) { Mapping::Wide } else { Mapping::Narrow };
    let prefix = &*session.prefix;
    // A struct may name a table without the prefix.
    let mut names =
        parsed.declared.iter().flat_map(|table| table.renamed_from.iter().chain([&table.name]));
    let scope = if names.all(|name| name.starts_with(prefix)) { prefix } else { "" };
    let describe = async |connection: &mut Connection| -> Result<_, Failure> {
        let naming = connection.naming();
        let mut stored = connection.describe(&[], scope, mapping).await?;
        selection::leave_out(session, &naming, &parsed.declared, &mut stored);
        // The other tables need no scan. A table may still have the former name of its struct.
        let is_chosen =
            |table: &Table| selection::is_chosen(&naming, &arguments.tables, prefix, table);
        let chosen = parsed.declared.iter().filter(|table| is_chosen(table));
        let former: Vec<_> = chosen.flat_map(|table| naming.former(table)).collect();
        stored.tables.retain(|table| is_chosen(table) || former.contains(&naming.of(table)));
        if !parsed.declared.is_empty() {
            // The next description repeats those that matter.
            connection.take_warnings();
        }
        let mut reversed = reverse::describe(connection, &parsed.declared, prefix, &stored).await?;
        let external = external_tables(&folder);
        for table in &mut reversed.described.tables {
            if naming.is_listed(&external, prefix, &table.full_name().to_string())
                && let Some(own) = naming.find(&parsed.declared, &naming.of(table))
            {
                reverse::keep_instants(connection, table, own);
            }
        }
        if arguments.views || !folder.exists() {
            let mut views = reverse::views(connection, prefix, mapping).await?;
            // An ordinary struct with such a name may await a rename.
            views.tables.retain(|view| naming.find(&parsed.declared, &naming.of(view)).is_none());
            reversed.described.tables.append(&mut views.tables);
            reversed.described.omitted.append(&mut views.omitted);
        }
        reversed
            .described
            .approximate
            .retain(|name| naming.find(&parsed.views, &naming.parse(name)).is_none());
        selection::leave_out(session, &naming, &parsed.declared, &mut reversed.described);
        selection::only(&naming, &arguments.tables, prefix, &mut reversed.described)?;
        // The other structs get themselves as their tables, and so stay as they are.
        let others = parsed.declared.iter().filter(|table| !is_chosen(table));
        reversed.described.tables.extend(others.cloned());
        output::warn(connection.take_warnings());
        let fresh = if arguments.overwrite {
            Some(reverse::describe(connection, &[], prefix, &stored).await?.described.tables)
        } else {
            None
        };
        let unsynced = unsynced_fields(connection, &parsed.declared, &reversed.described.tables);
        let unsynced = unsynced.await?;
        Ok((reversed, fresh, unsynced, naming))
    };
    let (Reversed { described, optional, warnings, .. }, fresh, unsynced, naming) =
        session.connected(Waits::default(), describe).await?;
    output::warn(warnings);
    output::warn(unsynced.iter().map(|field| {
        format!("`{field}` has no column, so it stops being stored; if it is new, run `sync` first")
    }));
    let may_ask = !arguments.dry_run && !arguments.yes && output::can_ask();
    let kind = session.database()?.kind();
    let undone = undone_declarations(kind, &naming, &parsed.declared, &described.tables);
    let asks = may_ask && !(unsynced.is_empty() && undone.is_empty());
    // Otherwise the list of edits shows them.
    output::warn(undone.into_iter().filter(|_| asks));
    if asks && !output::confirm("edit the structs?")? {
        output::tell("nothing was changed");
        return Ok(Outcome::Refused);
    }
    let Described { tables, omitted: kept, approximate } = described;
    let edits = update_for_rows(
        &folder,
        prefix,
        &parsed,
        &tables,
        fresh.as_deref(),
        optional,
        &omitted_prefix(&folder),
    );
    let mut edits = edits.map_err(|error| failed(&error))?;
    let own = parsed
        .declared
        .iter()
        .chain(&parsed.views)
        .map(|table| naming.of(table))
        .collect::<HashSet<_>>();
    let new = tables.iter().filter(|table| !own.contains(&naming.of(table)));
    edits.extend(list_as_external(&folder, prefix, new));
    let is_new = !folder.exists() && !edits.is_empty();
    if !arguments.dry_run {
        write(&edits).map_err(|error| failed(&error))?;
    }
    if !session.common.quiet || arguments.dry_run {
        let changes = edits::edits(&edits, arguments.dry_run);
        output::print(&format!("{changes}{}{}\n", text::kept(&kept), summary(&edits)))?;
    } else {
        output::warn(
            kept.iter().map(|kept| format!("`{}` is skipped: {}", kept.table, kept.reason)),
        );
    }
    if !approximate.is_empty() {
        session.note(&format!(
            "another tool made `{}`: the structs fit the rows, but `sync` would convert these \
             tables; `DB_SYNC=off` uses them as they are",
            approximate.join("`, `")
        ));
    }
    if is_new {
        session.note(&format!(
            "{} is new: declare it with `mod` in its parent module",
            folder.display()
        ));
    }
    Ok(Outcome::Done)
}

/// Returns the prefix that the project's structs omit, as `doudou crud` remembers it.
fn omitted_prefix(domain: &Path) -> String {
    let settings = manifest_path(domain).parent().map(package_settings).unwrap_or_default();
    settings
        .into_iter()
        .find(|(key, _)| key == CRUD_PREFIX)
        .map(|setting| setting.1)
        .unwrap_or_default()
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
