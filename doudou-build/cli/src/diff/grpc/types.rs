//! Compares messages and enums by the numbers of their members. Callers never see a type's name.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use protox::prost_reflect::{
    EnumDescriptor, FieldDescriptor, Kind, MessageDescriptor, MethodDescriptor,
};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Direction {
    Request,
    Response,
}

/// The old and the new type at one place.
struct Pair {
    old: Kind,
    new: Kind,
    direction: Direction,
}

pub(super) struct Comparison<'a> {
    /// The old file, whose comments name the owner of each reserved number.
    text: &'a str,
    /// The names of the old and the new type, and the direction, of each compared pair.
    seen: BTreeSet<(String, String, Direction)>,
    /// The stack of pairs that have yet to be compared.
    pending: Vec<Pair>,
}

/// A message or an enum.
struct Definition {
    name: String,
    members: Vec<Member>,
    reserved: Vec<RangeInclusive<u32>>,
}

struct Member {
    name: String,
    number: u32,
    /// The type as the file spells it.
    ty: String,
    /// `None` for the value of an enum.
    field: Option<FieldDescriptor>,
}

impl<'a> Comparison<'a> {
    pub(super) fn new(text: &'a str) -> Self {
        Self { text, seen: BTreeSet::new(), pending: Vec::new() }
    }

    /// Returns the breaking changes of the request and the response of an rpc, and of their parts,
    /// except those of earlier calls.
    pub(super) fn rpc(&mut self, old: &MethodDescriptor, new: &MethodDescriptor) -> Vec<String> {
        self.pending = vec![
            Pair::of_messages(old.output(), new.output(), Direction::Response),
            Pair::of_messages(old.input(), new.input(), Direction::Request),
        ];
        let mut changes = Vec::new();
        while let Some(Pair { old, new, direction }) = self.pending.pop() {
            let Some(old) = Definition::of(&old) else { continue };
            let Some(new) = Definition::of(&new) else { continue };
            if !self.seen.insert((old.name.clone(), new.name.clone(), direction)) {
                continue;
            }
            for was in &old.members {
                if let Some(change) = self.member(was, [&old, &new], direction) {
                    changes.push(format!("`{}.{}` {change}", old.name, was.name));
                }
            }
            for now @ Member { name, number, .. } in &new.members {
                if old.reserves(*number) && !self.is_restored(&old, now) {
                    changes
                        .push(format!("`{}.{name}` reuses the reserved number {number}", new.name));
                }
            }
        }
        changes
    }

    /// Whether a member has the reserved number that it had before its removal.
    fn is_restored(&self, old: &Definition, now: &Member) -> bool {
        let Some((ty, name)) = self.former_owner(old, now.number) else { return false };
        if now.field.is_none() {
            // The name of an enum's value begins with that of the enum, which the comment omits.
            return now.name.to_lowercase().ends_with(&format!("_{name}"));
        }
        let ty = ty.trim_start_matches("optional ").trim_end_matches(" (JSON)");
        let is_widened = ty.replace("int32", "int64") == now.ty;
        name == now.name && (ty == now.ty || is_widened)
    }

    /// Returns the type and the name from the line `reserved NUMBER; // was TYPE NAME` of `old`.
    fn former_owner(&self, old: &Definition, number: u32) -> Option<(&'a str, &'a str)> {
        let head = format!(" {} {{", old.name);
        let from_head = self.text.lines().skip_while(|line| !line.ends_with(&head));
        let mut block = from_head.take_while(|line| *line != "}");
        let start = format!("reserved {number}; // was ");
        block.find_map(|line| line.trim().strip_prefix(&start)?.rsplit_once(' '))
    }

    /// Describes the breaking change of the member `was` of `old`, if it has one.
    fn member(
        &mut self,
        was: &Member,
        [old, new]: [&Definition; 2],
        direction: Direction,
    ) -> Option<String> {
        let number = was.number;
        if let Some(moved) = new.named(&was.name).filter(|now| now.number != number) {
            return Some(format!("changes its number from {number} to {}", moved.number));
        }
        let Some(now) = new.numbered(number) else { return removal(was, [old, new], direction) };

        let name = &now.name;
        let has_other_name = *name != was.name;
        if has_other_name && (now.ty != was.ty || old.named(name).is_some()) {
            return Some(format!("was removed, and `{name}` reuses its number {number}"));
        }
        if let (Some(old_field), Some(new_field)) = (&was.field, &now.field)
            && let Some(change) = self.field(old_field, new_field, direction)
        {
            return Some(change);
        }
        if has_other_name {
            return Some(format!(
                "is renamed to `{name}`, which breaks only callers that use JSON"
            ));
        }
        None
    }

    /// Describes a breaking change of a field's type. Messages and enums are added to `pending`.
    fn field(
        &mut self,
        old: &FieldDescriptor,
        new: &FieldDescriptor,
        direction: Direction,
    ) -> Option<String> {
        let old_type = spelled(old);
        let new_type = spelled(new);
        let changed = format!("changes from `{old_type}` to `{new_type}`");
        if old.is_list() != new.is_list() || old.is_map() != new.is_map() {
            return Some(changed);
        }
        // The well-known types are compared by their names.
        let is_well_known = |ty: &str| ty.contains("google.protobuf.");
        if (is_well_known(&old_type) || is_well_known(&new_type)) && old_type != new_type {
            return Some(changed);
        }

        let old_kind = old.kind();
        let new_kind = new.kind();
        match (&old_kind, &new_kind) {
            (Kind::Message(_), Kind::Message(_)) | (Kind::Enum(_), Kind::Enum(_)) => {
                // Without a valid zero, the presence of a value is always known.
                let zero = old_kind.as_enum().map(EnumDescriptor::default_value);
                let has_zero = zero.is_some_and(|zero| !zero.name().ends_with("UNSPECIFIED"));
                self.pending.push(Pair { old: old_kind, new: new_kind, direction });
                if has_zero { presence(old, new, direction) } else { None }
            }
            (Kind::Int32, Kind::Int64) | (Kind::Uint32, Kind::Uint64) => match direction {
                Direction::Request => presence(old, new, direction),
                Direction::Response => Some(format!("{changed}, and callers would truncate it")),
            },
            _ if old_kind == new_kind => presence(old, new, direction),
            _ => Some(changed),
        }
    }
}

impl Pair {
    fn of_messages(old: MessageDescriptor, new: MessageDescriptor, direction: Direction) -> Self {
        Self { old: Kind::Message(old), new: Kind::Message(new), direction }
    }
}

/// Describes the effect if a field gains or loses `optional`.
fn presence(old: &FieldDescriptor, new: &FieldDescriptor, direction: Direction) -> Option<String> {
    let change = match (old.supports_presence(), new.supports_presence(), direction) {
        (false, true, Direction::Request) => {
            "becomes optional, so a caller's zero arrives as absent"
        }
        (false, true, _) => "becomes optional, so callers read its absence as zero",
        (true, false, Direction::Request) => {
            "is no longer optional, so its absence arrives as zero"
        }
        (true, false, _) => "is no longer optional, so callers read a zero as absent",
        _ => return None,
    };
    Some(change.to_owned())
}

/// Describes the removal of the member `was`, if that breaks callers.
fn removal(was: &Member, [old, new]: [&Definition; 2], direction: Direction) -> Option<String> {
    let number = was.number;
    if !new.reserves(number) {
        return Some(format!("was removed without `reserved {number};`"));
    }

    // An added member of the same type counts as a rename.
    let is_added = |now: &Member| old.numbered(now.number).is_none() && !old.reserves(now.number);
    if let Some(added) = new.members.iter().find(|now| is_added(now) && now.ty == was.ty) {
        return Some(format!(
            "loses its number, if `{}` is its new name; give that the number {number}, or add and \
             remove the two in separate releases",
            added.name
        ));
    }

    if is_variant(was) && direction == Direction::Request {
        return Some("was removed, but callers may send it".to_owned());
    }
    None
}

/// Whether a member is the value of an enum, or a field of the `oneof variant`.
fn is_variant(member: &Member) -> bool {
    let Some(field) = &member.field else { return true };
    // The generator appends `_of` as long as a field has the name of the `oneof`.
    field.containing_oneof().is_some_and(|oneof| oneof.name().trim_end_matches("_of") == "variant")
}

/// Returns the type of a field as a `.proto` file spells it, without the file's own package.
fn spelled(field: &FieldDescriptor) -> String {
    let name = match field.kind() {
        Kind::Message(entry) if field.is_map() => {
            let parts: Vec<_> = entry.fields().map(|part| spelled(&part)).collect();
            return format!("map<{}>", parts.join(", "));
        }
        kind => format!("{kind:?}"),
    };
    let name = name.trim_start_matches(&format!("{}.", field.parent_file().package_name()));
    format!("{}{name}", if field.is_list() { "repeated " } else { "" })
}

impl Definition {
    /// Returns `None` for a scalar type.
    fn of(kind: &Kind) -> Option<Self> {
        match kind {
            Kind::Enum(descriptor) => Some(Self::of_enum(descriptor)),
            Kind::Message(descriptor) => Some(Self::of_message(descriptor)),
            _ => None,
        }
    }

    fn of_enum(descriptor: &EnumDescriptor) -> Self {
        let members = descriptor.values().map(|value| Member {
            name: value.name().to_owned(),
            number: value.number().cast_unsigned(),
            ty: String::new(),
            field: None,
        });
        let reserved = descriptor
            .reserved_ranges()
            .map(|range| range.start().cast_unsigned()..=range.end().cast_unsigned());
        let name = descriptor.name().to_owned();
        Self { name, members: members.collect(), reserved: reserved.collect() }
    }

    fn of_message(descriptor: &MessageDescriptor) -> Self {
        let members = descriptor.fields().map(|field| Member {
            name: field.name().to_owned(),
            number: field.number(),
            ty: spelled(&field),
            field: Some(field),
        });
        let reserved = descriptor.reserved_ranges().map(|range| range.start..=range.end - 1);
        // The entry of a map is nested in its message.
        let package = format!("{}.", descriptor.package_name());
        let name = descriptor.full_name().replacen(&package, "", 1);
        Self { name, members: members.collect(), reserved: reserved.collect() }
    }

    fn named(&self, name: &str) -> Option<&Member> {
        self.members.iter().find(|member| member.name == name)
    }

    fn numbered(&self, number: u32) -> Option<&Member> {
        self.members.iter().find(|member| member.number == number)
    }

    fn reserves(&self, number: u32) -> bool {
        self.reserved.iter().any(|range| range.contains(&number))
    }
}
