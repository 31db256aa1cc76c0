//! Compares messages and enums by the numbers of their members. Callers never see a type's name.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use protox::prost_reflect::{EnumDescriptor, FieldDescriptor, Kind};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Direction {
    Request,
    Response,
}

/// The old and the new type at one place.
type Pair = ([Kind; 2], Direction);

pub(super) struct Comparison<'a> {
    /// The old file, whose comments name the owner of each reserved number.
    text: &'a str,
    seen: BTreeSet<(String, String, Direction)>,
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

    /// Returns the breaking changes of these types and their parts, except those of earlier calls.
    pub(super) fn walk(&mut self, roots: Vec<Pair>) -> Vec<String> {
        self.pending = roots;
        let mut changes = Vec::new();
        while let Some((kinds, direction)) = self.pending.pop() {
            let [Some(old), Some(new)] = kinds.each_ref().map(Definition::of) else { continue };
            if !self.seen.insert((old.name.clone(), new.name.clone(), direction)) {
                continue;
            }
            for was in &old.members {
                let change = self.member(was, [&old, &new], direction);
                changes
                    .extend(change.map(|change| format!("`{}.{}` {change}", old.name, was.name)));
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
        let head = format!(" {} {{", old.name);
        let lines = self.text.lines().skip_while(|line| !line.ends_with(&head));
        let start = format!("reserved {}; // was ", now.number);
        let mut lines = lines.take_while(|line| *line != "}");
        let owner = lines.find_map(|line| line.trim().strip_prefix(&start)?.rsplit_once(' '));
        owner.is_some_and(|(ty, name)| match now.field {
            Some(_) => {
                let ty = ty.trim_start_matches("optional ").trim_end_matches(" (JSON)");
                name == now.name && (ty == now.ty || ty.replace("int32", "int64") == now.ty)
            }
            None => now.name.to_lowercase().ends_with(&format!("_{name}")),
        })
    }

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
        if *name != was.name && (now.ty != was.ty || old.named(name).is_some()) {
            return Some(format!("was removed, and `{name}` reuses its number {number}"));
        }
        let fields = was.field.as_ref().zip(now.field.as_ref());
        fields.and_then(|(old, new)| self.field(old, new, direction)).or_else(|| {
            (*name != was.name)
                .then(|| format!("is renamed to `{name}`, which breaks only callers that use JSON"))
        })
    }

    fn field(
        &mut self,
        old: &FieldDescriptor,
        new: &FieldDescriptor,
        direction: Direction,
    ) -> Option<String> {
        let changed = format!("changes from `{}` to `{}`", spelled(old), spelled(new));
        if (old.is_list(), old.is_map()) != (new.is_list(), new.is_map()) {
            return Some(changed);
        }
        let is_standard = |field| spelled(field).contains("google.protobuf.");
        match [old.kind(), new.kind()] {
            _ if (is_standard(old) || is_standard(new)) && spelled(old) != spelled(new) => {
                Some(changed)
            }
            kinds @ ([Kind::Message(_), Kind::Message(_)] | [Kind::Enum(_), Kind::Enum(_)]) => {
                // Without a valid zero, the presence of a value is always known.
                let zero = kinds[0].as_enum().map(EnumDescriptor::default_value);
                let has_zero = zero.is_some_and(|zero| !zero.name().ends_with("UNSPECIFIED"));
                self.pending.push((kinds, direction));
                presence(old, new, direction).filter(|_| has_zero)
            }
            [Kind::Int32, Kind::Int64] | [Kind::Uint32, Kind::Uint64] => match direction {
                Direction::Request => presence(old, new, direction),
                Direction::Response => Some(format!("{changed}, and callers would truncate it")),
            },
            [was, now] if was == now => presence(old, new, direction),
            _ => Some(changed),
        }
    }
}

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

fn removal(was: &Member, [old, new]: [&Definition; 2], direction: Direction) -> Option<String> {
    let number = was.number;
    let is_added = |now: &&Member| old.numbered(now.number).is_none() && !old.reserves(now.number);
    let is_choice = was.field.as_ref().is_none_or(|field| {
        field
            .containing_oneof()
            .is_some_and(|oneof| oneof.name().trim_end_matches("_of") == "variant")
    });
    if !new.reserves(number) {
        Some(format!("was removed without `reserved {number};`"))
    } else if let Some(added) = new.members.iter().filter(is_added).find(|now| now.ty == was.ty) {
        Some(format!(
            "loses its number, if `{}` is its new name; give that the number {number}, or add and \
             remove the two in separate releases",
            added.name
        ))
    } else {
        (is_choice && direction == Direction::Request)
            .then(|| "was removed, but callers may send it".to_owned())
    }
}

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
    fn of(kind: &Kind) -> Option<Self> {
        if let Kind::Enum(own) = kind {
            let members = own.values().map(|value| Member {
                name: value.name().to_owned(),
                number: value.number().cast_unsigned(),
                ty: String::new(),
                field: None,
            });
            let reserved = own
                .reserved_ranges()
                .map(|range| range.start().cast_unsigned()..=range.end().cast_unsigned());
            let name = own.name().to_owned();
            return Some(Self { name, members: members.collect(), reserved: reserved.collect() });
        }
        let own = kind.as_message()?;
        let members = own.fields().map(|field| Member {
            name: field.name().to_owned(),
            number: field.number(),
            ty: spelled(&field),
            field: Some(field),
        });
        let reserved = own.reserved_ranges().map(|range| range.start..=range.end - 1);
        // The entry of a map is nested in its message.
        let name = own.full_name().replacen(&format!("{}.", own.package_name()), "", 1);
        Some(Self { name, members: members.collect(), reserved: reserved.collect() })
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
