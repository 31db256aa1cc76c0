//! The structs of a version, and their source code.

use std::fmt::Write as _;

use doudou_schema::Kind;
use doudou_schema::declared::Table;
use doudou_test_support::mysql_server::all_ignore_case;

/// A value as text. `None` is `NULL`.
pub(super) type Value = Option<String>;

/// The id of the row for which a [`Fill::FromId`] of a number or a text gives `NULL`.
pub(super) const UNFILLABLE: i64 = -1;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum Type {
    #[default]
    Number,
    Text,
    /// A number that was converted to text.
    Digits,
    Enum,
    /// The id of an owner.
    Owner,
    /// A generated column: the row's id plus this number.
    Generated(i64),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Fill {
    /// Gives [`Field::filled`].
    FromId,
    /// Adds [`SHIFT`] to a removed column, which `down` keeps written.
    Converted { from: String, has_down: bool },
}

/// The number that each conversion adds to the stored values.
pub(super) const SHIFT: i64 = 10_000;

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct Field {
    /// Identifies the field's values through renames and conversions.
    pub(super) fact: i64,
    pub(super) name: String,
    pub(super) former_names: Vec<String>,
    pub(super) ty: Type,
    /// The stored number minus the model's number.
    pub(super) shift: i64,
    /// Whether it has 64 bits, 80 characters or a third variant.
    pub(super) is_wide: bool,
    pub(super) is_optional: bool,
    pub(super) default: Value,
    pub(super) fill: Option<Fill>,
    /// The attribute of its index.
    pub(super) index: Option<&'static str>,
    pub(super) has_check: bool,
    pub(super) has_comment: bool,
    pub(super) ignores_case: bool,
    /// The action of its foreign key, if it has one.
    pub(super) on_delete: Option<&'static str>,
}

impl Field {
    pub(super) fn is_unique(&self) -> bool {
        self.index == Some("unique")
    }

    pub(super) fn is_converted(&self) -> bool {
        matches!(self.fill, Some(Fill::Converted { .. }))
    }

    /// Returns the SQL for a value of the model.
    pub(super) fn literal(&self, value: Option<&str>) -> String {
        match (value.map(|value| shifted(value, self.shift)), self.ty) {
            (None, _) => "NULL".to_owned(),
            (Some(number), Type::Number | Type::Owner) => number,
            (Some(text), _) => format!("'{text}'"),
        }
    }

    /// Returns the model's value for a stored one.
    pub(super) fn decode(&self, stored: &str) -> Value {
        (stored != "NULL").then(|| shifted(stored, -self.shift))
    }

    /// Returns a value that every form of the field holds. Numbers and texts differ for each `serial`.
    pub(super) fn ordinary(&self, serial: i64) -> String {
        match self.ty {
            Type::Text => format!("t{serial}"),
            Type::Enum => format!("V{}", serial % 2),
            Type::Owner => (1 + serial % 2).to_string(),
            _ => serial.to_string(),
        }
    }

    /// Returns a value that only the wide form holds, if the type has one.
    pub(super) fn wide(&self, serial: i64) -> Value {
        match self.ty {
            Type::Number => Some((5_000_000_000 + serial).to_string()),
            Type::Text => Some(format!("t{serial:060}")),
            Type::Enum => Some("V2".to_owned()),
            _ => None,
        }
    }

    /// Whether the field's Rust type has a value.
    pub(super) fn reads(&self, value: Option<&str>) -> bool {
        value.map_or(self.is_optional, |value| match self.ty {
            Type::Number => self.is_wide || value.parse::<i32>().is_ok(),
            Type::Enum => self.is_wide || value != "V2",
            _ => true,
        })
    }

    pub(super) fn zero(&self) -> Value {
        self.decode(match self.ty {
            Type::Text | Type::Digits => "",
            Type::Enum => "V0",
            _ => "0",
        })
    }

    /// Returns the result of its [`Fill::FromId`] in a row, if it has that fill.
    pub(super) fn filled(&self, id: i64) -> Value {
        let value = match self.ty {
            Type::Enum | Type::Owner => Some(self.ordinary(1)),
            _ => self.decode(&id.to_string()),
        };
        value.filter(|_| self.fill == Some(Fill::FromId))
    }

    fn fill_attributes(&self, kind: Kind) -> Option<String> {
        let typed = |number: String| match self.ty {
            Type::Number => number,
            Type::Text | Type::Digits => as_text(kind, &number),
            _ => self.literal(Some(&self.ordinary(1))),
        };
        let Fill::Converted { from, has_down } = self.fill.as_ref()? else {
            return Some(format!("fill = {:?}", typed(format!("nullif(id, {UNFILLABLE})"))));
        };
        let integer = if kind == Kind::MySql { "signed" } else { "bigint" };
        let fill = format!("fill = {:?}", typed(format!("{from} + {SHIFT}")));
        let down = format!(", down({from} = \"cast({} as {integer}) - {SHIFT}\")", self.name);
        Some(if *has_down { fill + &down } else { fill })
    }

    fn source(&self, kind: Kind, key: &str) -> String {
        let mut attributes: Vec<_> = self.index.map(str::to_owned).into_iter().collect();
        let mut ty = match self.ty {
            Type::Number => integer(self.is_wide).to_owned(),
            Type::Owner => key.to_owned(),
            Type::Enum => format!("Enum{}", self.fact),
            Type::Digits => "String".to_owned(),
            Type::Text => {
                let length = if self.is_wide { 80 } else { 20 };
                let case = if self.ignores_case { "general_ci" } else { "bin" };
                attributes.push(format!("type = \"varchar({length})\""));
                attributes.push(format!("collation = \"utf8mb4_{case}\""));
                "String".to_owned()
            }
            Type::Generated(term) => {
                attributes.push(format!("generated = \"id + {term}\", stored"));
                "i64".to_owned()
            }
        };
        if self.is_optional {
            ty = format!("Option<{ty}>");
        }
        let default = self.default.as_deref().map(|value| self.literal(Some(value)));
        let others = [
            rename_from(&self.former_names),
            default.map(|sql| format!("default = {sql:?}")),
            self.fill_attributes(kind),
            self.has_check.then(|| format!("check = \"{} > -500000\"", self.name)),
            self.has_comment.then(|| "comment = \"Reviewed\"".to_owned()),
            self.on_delete.map(|action| format!("references(Owner.id, on_delete = {action:?})")),
        ];
        attributes.extend(others.into_iter().flatten());
        match &*attributes.join(", ") {
            "" => format!("pub {}: {ty}", self.name),
            attributes => format!("#[dd({attributes})] pub {}: {ty}", self.name),
        }
    }
}

/// The table of items, that of their owners, and perhaps one of notes.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct Structs {
    /// The name of the table of items.
    pub(super) table: String,
    pub(super) former_names: Vec<String>,
    /// Whether the struct names that table in another way that means the same, where there is one:
    /// with its schema, or in capitals.
    pub(super) is_respelled: bool,
    pub(super) fields: Vec<Field>,
    pub(super) has_wide_owners: bool,
    /// The number in the name of the table of notes.
    pub(super) notes: Option<i64>,
}

impl Structs {
    pub(super) fn field(&self, fact: i64) -> Option<&Field> {
        self.fields.iter().find(|field| field.fact == fact)
    }

    /// Returns the fields that aren't generated.
    pub(super) fn written(&self) -> impl Iterator<Item = &Field> {
        self.fields.iter().filter(|field| !matches!(field.ty, Type::Generated(_)))
    }

    pub(super) fn source(&self, kind: Kind) -> String {
        let key = integer(self.has_wide_owners);
        let ignores_case = kind == Kind::Sqlite || all_ignore_case();
        let spell = |name: &String| match kind {
            // The year's own SQL has no quotes.
            Kind::Postgres => name.to_lowercase(),
            _ if self.is_respelled && ignores_case => name.to_uppercase(),
            _ => name.clone(),
        };
        let mut names = vec![format!("name = {:?}", spell(&self.table))];
        names.extend(rename_from(&self.former_names.iter().map(spell).collect::<Vec<_>>()));
        if self.is_respelled && kind == Kind::Postgres {
            names.push("schema = \"public\"".to_owned());
        }
        let mut source = format!(
            "#[derive(Table)] pub struct Owner {{ #[dd(pk)] pub id: {key} }}\n\
             #[derive(Table)] #[dd({})] pub struct Item {{ #[dd(pk)] pub id: i64,\n",
            names.join(", ")
        );
        for field in &self.fields {
            writeln!(source, "    {},", field.source(kind, key)).unwrap();
        }
        source += "}\n";
        for field in self.fields.iter().filter(|field| field.ty == Type::Enum) {
            let third = if field.is_wide { ", V2" } else { "" };
            writeln!(source, "pub enum Enum{} {{ V0, V1{third} }}", field.fact).unwrap();
        }
        if let Some(number) = self.notes {
            source += &format!("#[derive(Table)] pub struct Note{number} ");
            source += "{ #[dd(pk)] pub id: i64 }\n";
        }
        source
    }

    pub(super) fn declare(&self, kind: Kind) -> Vec<Table> {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("domain.rs");
        std::fs::write(&path, self.source(kind)).unwrap();
        let parsed = doudou_ddl::parse::declare(&path, "", kind).unwrap();
        assert!(!parsed.diagnostics.has_errors(), "{}", parsed.diagnostics);
        parsed.schema.tables
    }
}

/// Returns SQL that converts a value to text.
pub(super) fn as_text(kind: Kind, sql: &str) -> String {
    format!("cast({sql} as {})", if kind == Kind::MySql { "char" } else { "text" })
}

fn integer(is_wide: bool) -> &'static str {
    if is_wide { "i64" } else { "i32" }
}

fn rename_from(names: &[String]) -> Option<String> {
    (!names.is_empty()).then(|| format!("rename_from = {names:?}"))
}

fn shifted(value: &str, shift: i64) -> String {
    value.parse::<i64>().map_or_else(|_| value.to_owned(), |number| (number + shift).to_string())
}
