//! The table of changes: the row that each version writes, and expects to read.

use doudou_db::{BoxError, Db, Keyed, Shape, Table};
use doudou_migration_tests::{after, before};
use futures_util::future::BoxFuture;

/// The values from which a row follows; see `Base` in the domains.
#[derive(Debug, Clone, Copy)]
pub(super) struct Facts {
    pub(super) id: u64,
    pub(super) seed: i64,
    pub(super) stamp: i64,
    pub(super) origin: u8,
    pub(super) writer: u8,
}

impl Facts {
    /// Returns a text that may differ from the previous one in its case alone.
    fn text(self) -> String {
        format!("{}{}", if self.stamp % 2 == 0 { 'a' } else { 'A' }, self.seed)
    }

    fn optional(self) -> Option<String> {
        (self.stamp % 3 != 0).then(|| self.text())
    }

    fn names(self) -> [String; 2] {
        [self.seed, self.stamp].map(|number| format!("{number:012}"))
    }

    /// Returns the value of a column that only one version writes, or else `other`.
    fn only<T>(self, version: u8, value: T, other: T) -> T {
        if self.origin == version { value } else { other }
    }
}

trait Sample: Keyed<Key = u64> + Clone + Sync + PartialEq + std::fmt::Debug {
    fn of(facts: Facts) -> Self;

    fn facts(&self) -> Facts;

    /// Whether this version can know the row's values.
    fn is_known(_: Facts) -> bool {
        true
    }
}

/// The requests of one version on one table.
#[derive(Clone, Copy)]
pub(super) struct Load {
    pub(super) shape: &'static Shape,
    /// Inserts a row with these facts, and then checks and rewrites an older row.
    pub(super) request: fn(Db, Facts) -> BoxFuture<'static, Result<(), BoxError>>,
    /// Checks all rows, and returns their number.
    pub(super) check: fn(Db) -> BoxFuture<'static, Result<usize, BoxError>>,
}

fn verify<T: Sample>(row: &T) -> Result<(), BoxError> {
    let expected = T::of(row.facts());
    if *row == expected || !T::is_known(row.facts()) {
        Ok(())
    } else {
        Err(format!("{row:?} is not {expected:?}").into())
    }
}

fn load<T: Sample>() -> Load {
    Load {
        shape: T::shape(),
        request: |db, new| {
            Box::pin(async move {
                let inserted: T = db.insert(&T::of(new)).await?;
                verify(&inserted)?;
                // Recent rows are the other version's too. An id may be skipped or not yet committed.
                let id = inserted.facts().id;
                let old = match db.get::<T>(id - new.stamp as u64 % id.min(5)).await {
                    Err(doudou_db::Error::NotFound { .. }) => return Ok(()),
                    old => old?,
                };
                verify(&old)?;
                Ok(db
                    .update(&T::of(Facts {
                        stamp: new.stamp + 1,
                        writer: new.writer,
                        ..old.facts()
                    }))
                    .await?)
            })
        },
        check: |db| {
            Box::pin(async move {
                let rows: Vec<T> = db.query(&format!("SELECT * FROM {:?}", T::shape()), ()).await?;
                rows.iter().try_for_each(verify).map(|()| rows.len())
            })
        },
    }
}

/// A change, with the load of each version that has the table.
#[derive(Clone, Copy)]
pub(super) struct Case {
    pub(super) name: &'static str,
    pub(super) loads: [Option<Load>; 2],
}

macro_rules! sample {
    ($version:ident :: $table:ident, $f:ident, { $($field:ident: $value:expr),* } $(, $is_known:expr)?) => {{
        #[allow(non_local_definitions, reason = "each table is in one case")]
        impl Sample for $version::$table {
            fn of($f: Facts) -> Self {
                let Facts { id, seed, stamp, origin, writer } = $f;
                Self { base: $version::Base { id, seed, stamp, origin, writer }, $($field: $value),* }
            }

            fn facts(&self) -> Facts {
                let $version::Base { id, seed, stamp, origin, writer } = self.base;
                Facts { id, seed, stamp, origin, writer }
            }

            $(fn is_known($f: Facts) -> bool { $is_known })?
        }
        Some(load::<$version::$table>())
    }};
}

macro_rules! cases {
    ($f:ident; $($table:ident $old:tt $(if $is_known:expr)? => $new:tt;)*) => {
        vec![$(Case {
            name: stringify!($table),
            loads: [sample!(before::$table, $f, $old $(, $is_known)?), sample!(after::$table, $f, $new)],
        }),*]
    };
}

/// Returns the changes that are made while both versions run.
pub(super) fn accepted() -> Vec<Case> {
    let mut cases = cases! { f;
        AddOptional {} => { note: f.only(2, Some(f.seed.to_string()), None) };
        AddRequired {} => { stock: f.only(2, 5, 0) };
        AddDefault {} => { stock: f.only(2, 5, 7) };
        AddFilled { body: f.text() } => { body: f.text(), twice: f.only(2, -1, f.seed * 2) };
        DropOptional { note: f.only(1, Some(f.seed.to_string()), None) } => {};
        DropRequired { stock: f.only(1, 5, 0) } => {};
        RenameUnique { mail: f.text() } => { email: f.text() };
        RenameOptional { note: f.optional() } => { remark: f.optional() };
        RenameWiden { stock: f.stamp as u32 } => { copies: f.stamp };
        RenameReference { owner: 1 + f.stamp as u64 % 2 } => { owner_id: 1 + f.stamp as u64 % 2 };
        WidenNumber { count: f.stamp as i32 } => { count: f.stamp };
        WidenText { text: f.text() } => { text: f.text() };
        NarrowNumber { count: f.stamp } => { count: f.stamp as i32 };
        NarrowText { text: f.text() } => { text: f.text() };
        // Version 1 reads -1 where it wrote `None`, once version 2 has started.
        RequireFilled { count: (f.stamp % 2 == 0).then_some(f.stamp) } if f.stamp % 2 == 0
            => { count: if f.stamp % 2 == 0 { f.stamp } else { -1 } };
        MakeOptional { count: f.stamp } => { count: Some(f.stamp) };
        AddMember { size: [before::Size::Small, before::Size::Large][f.stamp as usize % 2] }
            => { size: [after::Size::Small, after::Size::Large][f.stamp as usize % 2] };
        RemoveMember { shade: [before::Shade::Light, before::Shade::Dark][f.stamp as usize % 2] }
            => { shade: [after::Shade::Light, after::Shade::Dark][f.stamp as usize % 2] };
        AddUnique { code: f.seed } => { code: f.seed };
        DropUnique { code: f.seed } => { code: f.seed };
        AddReference { owner_id: 1 } => { owner_id: 1 };
        AddCheck { count: f.stamp } => { count: f.stamp };
        RemoveDefault { stock: f.stamp as u32 } => { stock: f.stamp as u32 };
        Split { name: f.names().join(" ") }
            => { first: f.names()[0].clone(), last: f.names()[1].clone() };
    };
    let old_name = sample!(before::OldName, f, { code: f.seed, stock: f.stamp as u32 });
    let new_name = sample!(after::NewName, f, { code: f.seed, copies: f.stamp as u32, note: None });
    cases.extend([
        Case { name: "RenameTable", loads: [old_name, new_name] },
        Case { name: "AddTable", loads: [None, sample!(after::AddTable, f, {})] },
        Case {
            name: "DropTable",
            loads: [sample!(before::DropTable, f, { width: 1, height: 2, depth: 3 }), None],
        },
    ]);
    cases
}

/// Returns the changes that are refused while version 1 runs: its table, that of version 2, and a
/// part of the message.
pub(super) fn refused() -> Vec<(&'static Shape, &'static Shape, &'static str)> {
    macro_rules! refused {
        ($($table:ident $text:literal,)*) => { vec![$((before::$table::shape(), after::$table::shape(), $text)),*] };
    }
    refused! {
        Retype "add a field with another name and a `fill`",
        RequireUnfilled "say what NULL becomes",
        AddRequiredTime "give the field a `fill` or a `default`",
        AddRequiredUnique "give the field a `fill` or a `default`",
        DropUniqueRequired "first release a version in which the field is an `Option`",
        UnstatedRename "rename_from = \"stock\"",
        BadFill "trying the `fill` of `bad_fill`.`count`",
        RenameKey "#[dd(name = \"id\")]",
    }
}
