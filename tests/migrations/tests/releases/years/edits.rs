//! Random edits of the structs, both safe and breaking ones.

use std::mem::replace;

use super::dice::Dice;
use super::structs::{Field, Fill, SHIFT, Structs, Type};

const ACTIONS: [Option<&str>; 4] = [None, Some("restrict"), Some("cascade"), Some("set null")];

/// Returns a new name for the table of items. A long one has a byte more than PostgreSQL keeps.
fn table_name(dice: &mut Dice) -> String {
    let name = format!("{}{}", dice.pick(&["item", "Item"]), dice.serial());
    if dice.one_in(3) { format!("{name:_<64}") } else { name }
}

impl Structs {
    pub(super) fn random(dice: &mut Dice) -> Self {
        let fields = (0..3).map(|_| Field { fill: None, ..Field::random(dice) }).collect();
        Self { table: table_name(dice), fields, ..Self::default() }
    }

    /// Makes one edit.
    pub(super) fn edit(&mut self, dice: &mut Dice) {
        let before = self.clone();
        while *self == before {
            let at = dice.below(self.fields.len());
            match dice.below(24) {
                0..3 if self.fields.len() < 5 => self.fields.push(Field::random(dice)),
                3..5 if self.fields.len() > 2 => drop(self.fields.remove(at)),
                5 => {
                    let name = table_name(dice);
                    self.former_names.insert(0, replace(&mut self.table, name));
                }
                6 if dice.one_in(2) => self.has_wide_owners ^= true,
                6 => self.notes = self.notes.xor(Some(dice.serial())),
                _ => self.fields[at].edit(dice),
            }
        }
        self.is_respelled ^= dice.one_in(3);
    }

    /// Adds a table, an index or a plain column, as a hotfix may.
    pub(super) fn extend(&mut self, dice: &mut Dice) {
        let at = dice.below(self.fields.len());
        match dice.below(3) {
            0 => self.notes = self.notes.or(Some(dice.serial())),
            1 => self.fields[at].index = self.fields[at].index.or(Some("index")),
            _ => self.fields.push(Field { is_optional: true, ..Field::plain(dice) }),
        }
    }

    /// Removes the attributes that only an unfinished change needs.
    pub(super) fn forget_history(&mut self) {
        self.former_names.clear();
        for field in &mut self.fields {
            field.former_names.clear();
            field.fill = None;
        }
    }

    /// Whether each conversion reads a column of `base`, or was released before.
    pub(super) fn can_follow(&self, base: &Self) -> bool {
        self.fields.iter().all(|field| match (&field.fill, base.field(field.fact)) {
            (Some(Fill::Converted { from, .. }), Some(old)) => {
                old.fill == field.fill
                    || old.name == *from
                        && old.is_optional == field.is_optional
                        && field.former_names.is_empty()
            }
            (_, None) => !field.is_converted() && field.former_names.is_empty(),
            _ => true,
        })
    }
}

impl Field {
    fn plain(dice: &mut Dice) -> Self {
        let fact = dice.serial();
        Self { fact, name: format!("c{fact}"), is_wide: dice.one_in(2), ..Self::default() }
    }

    fn random(dice: &mut Dice) -> Self {
        let mut field = Self { is_optional: dice.one_in(3), ..Self::plain(dice) };
        match dice.below(12) {
            0 => return Self { ty: Type::Generated(1), is_optional: true, ..field },
            1..3 => field.ty = Type::Enum,
            3..5 => field.ty = Type::Text,
            5..7 => field = Self { ty: Type::Owner, on_delete: dice.pick(&ACTIONS[..3]), ..field },
            _ => {}
        }
        field.fill = dice.one_in(3).then_some(Fill::FromId);
        (0..dice.below(3)).for_each(|_| field.edit_attribute(dice));
        field
    }

    fn edit(&mut self, dice: &mut Dice) {
        let name = format!("c{}_{}", self.fact, dice.serial());
        match (dice.below(16), self.ty) {
            (0..4, _) => self.former_names.insert(0, replace(&mut self.name, name)),
            (4..7, Type::Generated(term)) => self.ty = Type::Generated(term + 1),
            (4..6, Type::Number) => {
                let from = replace(&mut self.name, name);
                self.fill = Some(Fill::Converted { from, has_down: !dice.one_in(6) });
                self.ty = dice.pick(&[Type::Number, Type::Digits]);
                self.shift += SHIFT;
                self.is_wide = true;
                self.has_check = false;
                self.former_names.clear();
            }
            (6, Type::Number) if !self.has_check && dice.one_in(3) => self.ty = Type::Digits,
            (7..9, _) if !self.is_optional => self.is_optional = true,
            (7..9, Type::Number | Type::Text | Type::Enum | Type::Owner)
                if !self.is_converted() && self.on_delete != Some("set null") =>
            {
                self.is_optional = false;
                self.fill = self.fill.take().or((!dice.one_in(5)).then_some(Fill::FromId));
            }
            _ => self.edit_attribute(dice),
        }
    }

    fn edit_attribute(&mut self, dice: &mut Dice) {
        match (dice.below(11), self.ty) {
            (0, _) => self.has_comment ^= true,
            (1, _) => self.index = dice.pick(&[None, Some("index"), Some("index(desc)")]),
            (_, Type::Generated(_)) => {}
            (_, Type::Owner) => {
                self.on_delete = dice.pick(&ACTIONS[..3 + usize::from(self.is_optional)]);
            }
            (2..4, Type::Number | Type::Text) if self.default.is_none() => {
                self.index = (!self.is_unique()).then_some("unique");
            }
            (4..7, _) if !self.is_unique() => {
                self.default = (!dice.one_in(4)).then(|| self.ordinary(dice.serial()));
            }
            (7..9, Type::Number) => self.has_check ^= true,
            (7..9, Type::Text) => self.ignores_case ^= true,
            (7..9, Type::Enum) => {
                self.is_wide = true;
                self.default = self.wide(0);
            }
            (9.., _) if !self.is_converted() => {
                self.is_wide ^= true;
                self.default = self.default.clone().filter(|value| self.reads(Some(value)));
            }
            _ => {}
        }
    }
}
