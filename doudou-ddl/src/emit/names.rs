//! Converts SQL names to valid, idiomatic and unique Rust names.

use std::collections::BTreeSet;

use doudou_build::syntax::is_identifier;
use doudou_text::windows::is_reserved_here;

/// Names that generated files use for other purposes.
const TAKEN: &[&str] = &[
    "BigDecimal",
    "Box",
    "DateTime",
    "Decimal",
    "FromRow",
    "IpAddr",
    "NaiveDate",
    "NaiveDateTime",
    "NaiveTime",
    "Option",
    "Problem", // A reserved schema name: such a struct could not be part of an API.
    "Result",
    "Self",
    "Send",
    "String",
    "Sync",
    "TimeDelta",
    "Utc",
    "Uuid",
    "Value",
    "Vec",
];

/// The words of a name: `userID_2` → `user`, `ID`, `2`.
///
/// Words are split at characters that are invalid in identifiers and at a capital after a lowercase
/// letter.
fn words(name: &str) -> Vec<String> {
    let mut words = vec![String::new()];
    let mut before = ' ';
    for c in name.chars() {
        let is_separator = c == '_' || !is_legal(c);
        if is_separator || (c.is_uppercase() && before.is_lowercase()) {
            words.push(String::new());
        }
        if !is_separator && let Some(word) = words.last_mut() {
            word.push(c);
        }
        before = c;
    }
    words.retain(|word| !word.is_empty());
    words
}

/// Whether a character is valid within an identifier.
fn is_legal(c: char) -> bool {
    if c.is_ascii() {
        c.is_ascii_alphanumeric() || c == '_'
    } else {
        c.is_alphanumeric() && syn::parse_str::<syn::Ident>(&format!("a{c}")).is_ok()
    }
}

/// Converts `group by` to `GroupBy`. Returns `otherwise` if the name has no valid character.
pub(super) fn upper_camel(name: &str, otherwise: &str) -> String {
    let mut camel = String::with_capacity(name.len());
    for word in words(name) {
        // Two numbers must not merge into one: `t_2_3` becomes `T2_3`.
        if camel.ends_with(|c: char| c.is_ascii_digit())
            && word.starts_with(|c: char| c.is_ascii_digit())
        {
            camel.push('_');
        }

        let mut chars = word.chars();
        camel.extend(chars.next().into_iter().flat_map(char::to_uppercase));
        // A word in capitals keeps only its first capital: `ID` becomes `Id`.
        if word.chars().any(char::is_lowercase) {
            camel.push_str(chars.as_str());
        } else {
            camel.extend(chars.flat_map(char::to_lowercase));
        }
    }

    if camel.is_empty() {
        return otherwise.to_owned();
    }
    if is_identifier(&camel) {
        return camel;
    }
    match camel.as_str() {
        "Self" => "Self_".to_owned(),
        // An identifier can't begin with a digit, so it gets the initial of `otherwise`: `T2fa`.
        _ => format!("{}{camel}", otherwise.get(..1).unwrap_or("N")),
    }
}

/// The name of a table's struct.
pub(super) fn of_struct(table: &str) -> String {
    avoiding_taken(upper_camel(table, "Table"), "Row")
}

/// Returns the name of the enum for a named type.
pub(super) fn of_named_enum(ty: &str) -> String {
    avoiding_taken(upper_camel(ty, "Enum"), "Enum")
}

/// Adds `suffix` to a type's name if generated files need that name for another purpose.
fn avoiding_taken(name: String, suffix: &str) -> String {
    if TAKEN.contains(&&*name) || name == "Self_" {
        format!("{}{suffix}", name.trim_end_matches('_'))
    } else {
        name
    }
}

/// Returns the name of the enum of a single column.
pub(super) fn of_enum(of_struct: &str, column: &str) -> String {
    format!("{of_struct}{}", upper_camel(column, "Column"))
}

/// Returns a table's module name. It is ASCII because rustc requires that of module files.
pub(super) fn of_module(table: &str) -> String {
    let mut ascii = String::new();
    for c in table.chars() {
        // A letter of another script becomes its code point. `snake` removes illegal characters.
        if !c.is_ascii() && is_legal(c) {
            ascii += &format!("_u{:x}_", u32::from(c));
        } else {
            ascii.push(c);
        }
    }

    let snake = snake(&ascii, "table");
    if is_identifier(&snake) && !is_reserved_here(&snake) {
        snake
    } else if snake.starts_with(|c: char| c.is_ascii_digit()) {
        format!("t{snake}")
    } else {
        format!("{snake}_")
    }
}

/// The name of a column's field, `r#` included.
pub(super) fn of_field(column: &str) -> String {
    // A name that rustc accepts as snake case is unchanged.
    let is_lowercase = column.chars().all(|c| is_legal(c) && !c.is_uppercase());
    let snake = if is_lowercase && !column.trim_matches('_').contains("__") {
        column.to_owned()
    } else {
        snake(column, "column")
    };
    if is_identifier(&snake) {
        return snake;
    }

    // Most keywords can be raw identifiers. Others, such as `self`, get an underscore.
    let raw = format!("r#{snake}");
    if is_identifier(&raw) {
        raw
    } else if snake.starts_with(|c: char| c.is_numeric()) {
        format!("_{snake}")
    } else {
        format!("{snake}_")
    }
}

/// Converts `group by` to `group_by`. Returns `otherwise` if the name has no valid character.
fn snake(name: &str, otherwise: &str) -> String {
    let snake = words(name).join("_").to_lowercase();
    if snake.is_empty() { otherwise.to_owned() } else { snake }
}

/// A set of names in use.
#[derive(Debug, Default)]
pub(super) struct Names(BTreeSet<String>);

impl Names {
    /// Reserves a name.
    pub(super) fn take(&mut self, name: &str) {
        self.0.insert(name.to_lowercase());
    }

    /// Whether a name is in use.
    pub(super) fn has(&self, name: &str) -> bool {
        self.0.contains(&name.to_lowercase())
    }

    /// Reserves and returns the first unused of `name`, `name_2`, `name_3` … Case is ignored, as
    /// some file systems ignore it.
    pub(super) fn unique(&mut self, name: String, separator: &str) -> String {
        let mut free = name;
        let base = free.trim_end_matches('_').to_owned();
        let mut number = 2;
        while !self.0.insert(free.to_lowercase()) {
            free = format!("{base}{separator}{number}");
            number += 1;
        }
        free
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn structs_are_in_upper_camel() {
        for (table, name) in [
            ("user", "User"),
            ("user_dept", "UserDept"),
            ("group by", "GroupBy"),
            ("QRTZ_JOB_DETAILS", "QrtzJobDetails"),
            ("userID", "UserId"),
            ("oauth2_token", "Oauth2Token"),
            ("t_2_3", "T2_3"),
            ("2fa", "T2fa"),
            ("用户", "用户"),
            ("option", "OptionRow"),
            ("self", "SelfRow"),
            ("`", "Table"),
        ] {
            assert_eq!(of_struct(table), name);
        }
    }

    #[test]
    fn fields_are_identifiers() {
        for (column, name) in [
            ("id", "id"),
            ("type", "r#type"),
            ("gen", "r#gen"),
            ("self", "self_"),
            ("_", "__"),
            ("a__b", "a_b"),
            ("__a_b__", "__a_b__"),
            ("AlbumId", "album_id"),
            ("group by", "group_by"),
            ("2fa", "_2fa"),
            ("手机", "手机"),
            ("`", "column"),
        ] {
            assert_eq!(of_field(column), name);
        }
    }

    #[test]
    fn modules_are_legal_names_of_files() {
        for (table, name) in [
            ("type", "type_"),
            ("mod", "mod_"),
            ("用户", "u7528_u6237"),
            ("Order Details", "order_details"),
            ("2fa", "t2fa"),
            ("AUX", if cfg!(windows) { "aux_" } else { "aux" }),
        ] {
            assert_eq!(of_module(table), name);
        }
    }

    #[test]
    fn a_name_is_handed_out_once() {
        let mut names = Names::default();
        let mut unique = |name: &str| names.unique(name.to_owned(), "_");
        assert_eq!([unique("a"), unique("A"), unique("a")], ["a", "A_2", "a_3"]);
        assert_eq!([unique("self_"), unique("self_")], ["self_", "self_2"]);
    }
}
