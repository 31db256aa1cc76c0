//! Converts columns.

use super::Lower;
use crate::declared::{self, Auto, DefaultValue, IndexKey};
use crate::postgres::expression::mentions;
use crate::postgres::model::{Column, Counter, Generated, Name, Sequence, Sql, Type, read};
use crate::postgres::names::clip;
use crate::postgres::types::{ColumnType, column_type, rust_type};

impl Lower<'_> {
    pub(super) fn column(&mut self, declared: &declared::Column) -> Column {
        let name = &declared.name;
        let lacking = [
            ("invisible", declared.invisible),
            ("srid", declared.srid.is_some()),
            ("extra", declared.extra.is_some()),
        ];
        for (attribute, _) in lacking.iter().filter(|attribute| attribute.1) {
            self.refuse(format!("column `{name}`: PostgreSQL has no `{attribute}`: remove it"));
        }
        let unused = [("charset", declared.charset.is_some()), ("zerofill", declared.zerofill)];
        for (attribute, _) in unused.iter().filter(|attribute| attribute.1) {
            self.ignore(&format!("`{attribute}` of the column `{name}`"));
        }
        let ty = column_type(self.table, declared);
        let counter = self.counter(declared, &ty);
        let is_text = rust_type(&ty.sql) == declared::Type::Text;
        let collation =
            declared.collation.as_ref().or(self.table.collation.as_ref().filter(|_| is_text));
        let is_key =
            self.table.primary_key.iter().any(|key| key.columns().any(|column| column == name));
        Column {
            name: clip(name).to_owned(),
            stored: clip(declared.renamed_from.as_ref().unwrap_or(name)).to_owned(),
            collation: collation
                .and_then(|collation| self.collation(collation, name))
                .filter(|collation| collation != "default"),
            is_required: !declared.nullable
                || is_key
                || declared.auto.is_some_and(|auto| auto != Auto::Serial),
            default: declared
                .default
                .as_ref()
                .map(|default| self.default(default, &declared.ty, &ty)),
            unvalidated: None,
            counter,
            generated: declared.generated.as_ref().map(|generated| Generated {
                expression: Sql::new(self.expression(&generated.expression)),
                is_stored: generated.stored
                    || !self.can_be_virtual(name, &ty, &generated.expression),
            }),
            comment: declared.comment.clone(),
            is_inherited: false,
            ty: self.ty(ty),
        }
    }

    fn ty(&mut self, ty: ColumnType) -> Type {
        let Some((name, labels)) = ty.enumeration else {
            return Type { sql: self.clause(&ty.sql).to_owned(), ..Type::default() };
        };
        let name = Name::of(&name, self.home);
        if *self.wanted.enums.entry(name.clone()).or_insert_with(|| labels.clone()) != labels {
            let name = &name.name;
            self.refuse(format!("two different enums have the type `{name}`: rename one of them"));
        }
        Type::of_enum(name, ty.sql.ends_with("[]"))
    }

    /// Whether the server can compute the column when it is read.
    fn can_be_virtual(&self, name: &String, ty: &ColumnType, sql: &str) -> bool {
        let is_indexed = |index: &declared::Index| {
            let is_part = index.parts.iter().any(|part| match &part.key {
                IndexKey::Column(column) => column == name,
                IndexKey::Expression(sql) => mentions(sql, name),
            });
            is_part
                || index.include.contains(name)
                || index.condition.iter().any(|sql| mentions(sql, name))
        };
        let mut indexes = self.table.indexes.iter().chain(&self.table.primary_key);
        self.version >= 18
            && rust_type(&ty.sql) != declared::Type::Native
            && !self.custom.is_used(self.table, sql)
            && !indexes.any(is_indexed)
            && !self.table.foreign_keys.iter().any(|key| key.columns.contains(name))
    }

    fn counter(&mut self, declared: &declared::Column, ty: &ColumnType) -> Option<Counter> {
        let kind = if ty.is_serial { Auto::Serial } else { declared.auto? };
        let name = &declared.name;
        let bits = Sequence::bits_of(&ty.sql).or((kind == Auto::Serial).then_some(64));
        let options = declared.sequence.as_deref().unwrap_or_default();
        let sequence = bits
            .ok_or_else(|| format!("`auto` needs an integer type, not `{}`", ty.sql))
            .and_then(|bits| Sequence::read(options, &self.name, bits))
            .and_then(|sequence| {
                if kind == Auto::Serial || Some(sequence.bits) == bits {
                    Ok(Some(sequence))
                } else {
                    Err("an identity has its column's type: remove `AS` from `sequence`".into())
                }
            });
        let sequence =
            self.or_refuse(sequence.map_err(|problem| format!("column `{name}`: {problem}")))?;
        Some(Counter { kind, sequence })
    }

    fn default(&mut self, default: &DefaultValue, field: &declared::Type, ty: &ColumnType) -> Sql {
        use declared::Type::{Bool, Bytes, Int, Json, List};
        let stored = rust_type(&ty.sql);
        // An array of an enum or of an extension's type has no Rust type.
        let default = match (field, &stored) {
            _ if matches!(stored, List(_)) || ty.sql.ends_with("[]") => default.for_array(),
            (List(_), Json) => default.for_json_list(),
            _ => default.clone(),
        };
        Sql::new(match (&default, stored) {
            (DefaultValue::Bool(value), Int { .. }) => u8::from(*value).to_string(),
            (DefaultValue::Bool(value), _) => value.to_string(),
            (DefaultValue::Number(digit) | DefaultValue::Sql(digit), Bool)
                if matches!(&**digit, "0" | "1") =>
            {
                (digit == "1").to_string()
            }
            (DefaultValue::Sql(sql), Bytes)
                if let Some(digits) = sql.strip_prefix("0x").or(sql.strip_prefix("x'")) =>
            {
                self.expression(&format!("decode('{}', 'hex')", digits.trim_end_matches('\'')))
            }
            (DefaultValue::Number(sql) | DefaultValue::Sql(sql), _) => self.expression(sql),
        })
    }

    /// Converts a collation. MySQL's binary ones order by code point, as `C` does.
    pub(super) fn collation(&mut self, name: &str, column: &str) -> Option<String> {
        const CHARSETS: [&str; 6] =
            ["utf8mb4_", "utf8mb3_", "utf8_", "latin1_", "ascii_", "binary"];
        if name.starts_with('"') {
            return read::collation(name);
        }
        if !CHARSETS.iter().any(|charset| name.starts_with(charset)) {
            return Some(name.to_owned());
        }
        if name.ends_with("_bin") || name == "binary" {
            return Some("C".to_owned());
        }
        self.ignore(&format!("`{column}` tells upper from lower case, because `{name}`"));
        None
    }
}
