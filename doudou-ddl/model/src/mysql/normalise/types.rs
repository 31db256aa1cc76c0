//! The canonical form of column types.

use crate::mysql::model::{ColumnType, IntegerKind, Server};

/// Converts a text type with the charset `binary` to its binary type.
pub(super) fn without_text(ty: &mut ColumnType, charset: Option<&str>) {
    if charset != Some("binary") {
        return;
    }
    *ty = match ty {
        ColumnType::Char(length) => ColumnType::Binary(*length),
        ColumnType::Varchar(length) => ColumnType::Varbinary(*length),
        ColumnType::Text(size) => ColumnType::Blob(*size),
        _ => return,
    };
}

/// Normalises display widths, `ZEROFILL`, trailing spaces of members and type names.
pub(super) fn normalise(ty: &mut ColumnType, server: &Server) {
    match ty {
        ColumnType::Integer { kind, width, unsigned, zerofill } => {
            *unsigned |= *zerofill;
            *width = display_width(*kind, *width, *unsigned, *zerofill, server);
        }
        ColumnType::Decimal { unsigned, zerofill, .. }
        | ColumnType::Float { unsigned, zerofill, .. } => *unsigned |= *zerofill,
        ColumnType::Enum(members) | ColumnType::Set(members) => {
            for member in members {
                member.truncate(member.trim_end_matches(' ').len());
            }
        }
        ColumnType::Geometry(name) => {
            name.make_ascii_lowercase();
            if name == "geomcollection" {
                "geometrycollection".clone_into(name);
            }
        }
        ColumnType::Other(name) => {
            name.make_ascii_lowercase();
            if name == "vector" {
                "vector(2048)".clone_into(name);
            }
        }
        _ => {}
    }
}

/// Returns the display width that the server shows. MySQL 8.0.19+ omits most widths; other servers
/// fill in the type's default.
fn display_width(
    kind: IntegerKind,
    width: Option<u8>,
    unsigned: bool,
    zerofill: bool,
    server: &Server,
) -> Option<u8> {
    let width = match width {
        None | Some(0) => default_width(kind, unsigned),
        Some(width) => width,
    };
    let is_bool = kind == IntegerKind::Tiny && width == 1 && !unsigned;
    let is_omitted = server.mysql(8, 0, 19) && !zerofill && !is_bool;
    if is_omitted { None } else { Some(width) }
}

fn default_width(kind: IntegerKind, unsigned: bool) -> u8 {
    match (kind, unsigned) {
        (IntegerKind::Tiny, false) => 4,
        (IntegerKind::Tiny, true) => 3,
        (IntegerKind::Small, false) => 6,
        (IntegerKind::Small, true) => 5,
        (IntegerKind::Medium, false) => 9,
        (IntegerKind::Medium, true) => 8,
        (IntegerKind::Int, false) => 11,
        (IntegerKind::Int, true) => 10,
        (IntegerKind::Big, _) => 20,
    }
}
