//! The types that MySQL can connect by a foreign key.

use super::model::ColumnType;

/// Whether InnoDB allows a foreign key between the types. Integers must agree in size and sign;
/// string lengths may differ.
pub fn is_compatible(one: &ColumnType, other: &ColumnType) -> bool {
    let integer = |ty: &ColumnType| match ty {
        ColumnType::Integer { kind, unsigned, zerofill, .. } => {
            Some((*kind, *unsigned || *zerofill))
        }
        _ => None,
    };
    let text = |ty: &ColumnType| matches!(ty, ColumnType::Char(_) | ColumnType::Varchar(_));
    let bytes = |ty: &ColumnType| matches!(ty, ColumnType::Binary(_) | ColumnType::Varbinary(_));
    if is_refused(one) || is_refused(other) {
        return true;
    }
    match (one, other) {
        (ColumnType::Integer { .. }, ColumnType::Integer { .. }) => integer(one) == integer(other),
        (ColumnType::Float { double: one, .. }, ColumnType::Float { double: other, .. }) => {
            one == other
        }
        _ => {
            (text(one) && text(other))
                || (bytes(one) && bytes(other))
                || std::mem::discriminant(one) == std::mem::discriminant(other)
        }
    }
}

/// Whether the type is the placeholder for a rejected type.
pub fn is_refused(ty: &ColumnType) -> bool {
    matches!(ty, ColumnType::Other(name) if name.is_empty())
}
