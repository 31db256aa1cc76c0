//! The sequence of an identity or serial column.

use super::Name;
use crate::declared::Type;
use crate::postgres::lex::{Token, tokens};
use crate::postgres::{names, types};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Sequence {
    /// `None` if the struct leaves the name open.
    pub(crate) name: Option<Name>,
    /// 16, 32 or 64.
    pub(crate) bits: u8,
    /// `None` if the struct leaves the first value open.
    pub(crate) start: Option<i64>,
    pub(crate) increment: i64,
    pub(crate) min: i64,
    pub(crate) max: i64,
    pub(crate) cache: i64,
    pub(crate) cycles: bool,
}

impl Sequence {
    /// Reads the options of `CREATE SEQUENCE`, and `SEQUENCE NAME`, for a column of `table`.
    pub(crate) fn read(sql: &str, table: &Name, bits: u8) -> Result<Self, String> {
        let wrong = || format!("`sequence = \"{sql}\"` must hold options of `CREATE SEQUENCE`");
        let mut words = tokens(sql)
            .into_iter()
            .map(|spanned| spanned.token)
            .filter(|token| !["by", "with", "sequence"].iter().any(|filler| token.is_word(filler)));
        let mut sequence = Self::standard(bits, 1);
        let mut min = None;
        let mut max = None;
        while let Some(word) = words.next() {
            let mut number = || {
                let (sign, digits) = match words.next() {
                    Some(Token::Symbol('-')) => ("-", words.next()),
                    digits => ("", digits),
                };
                let digits = digits.and_then(|token| token.name()).ok_or_else(wrong)?;
                format!("{sign}{digits}").parse::<i64>().map_err(|_| wrong())
            };
            match &*word.name().ok_or_else(wrong)? {
                "increment" => sequence.increment = number()?,
                "start" => sequence.start = Some(number()?),
                "minvalue" => min = Some(number()?),
                "maxvalue" => max = Some(number()?),
                "cache" => sequence.cache = number()?,
                "cycle" => sequence.cycles = true,
                keyword => match (keyword, words.next().and_then(|token| token.name())) {
                    ("no", Some(_)) => {}
                    ("name", Some(name)) => sequence.name = Some(table.beside(&name)),
                    ("as", Some(ty)) => sequence.bits = Self::bits_of(&ty).ok_or_else(wrong)?,
                    _ => return Err(wrong()),
                },
            }
        }
        let standard = Self::standard(sequence.bits, sequence.increment);
        Ok(Self { min: min.unwrap_or(standard.min), max: max.unwrap_or(standard.max), ..sequence })
    }

    /// Returns the size of an integer type.
    pub(crate) fn bits_of(ty: &str) -> Option<u8> {
        match types::rust_type(ty) {
            Type::Int { bits, .. } => Some(bits),
            _ => None,
        }
    }

    fn standard(bits: u8, increment: i64) -> Self {
        let limit = i64::MAX >> (64 - bits);
        let (min, max) = if increment < 0 { (-limit - 1, -1) } else { (1, limit) };
        Self { name: None, bits, start: None, increment, min, max, cache: 1, cycles: false }
    }

    pub(crate) fn first(&self) -> i64 {
        self.start.unwrap_or(if self.increment < 0 { self.max } else { self.min })
    }

    /// Returns the options that differ from those of a sequence for a column of `bits`.
    pub(crate) fn options(&self, bits: u8) -> Vec<String> {
        let mut standard = Self::standard(self.bits, self.increment);
        standard.bits = bits;
        standard.increment = 1;
        standard.start = Some(Self { start: None, ..self.clone() }.first());
        self.changes_from(&standard)
    }

    /// Returns the options of `ALTER SEQUENCE` that turn `old` into this one.
    pub(crate) fn changes_from(&self, old: &Self) -> Vec<String> {
        let stays = self.start.is_none() && (self.min..=self.max).contains(&old.first());
        let numbers = [
            ("INCREMENT BY", self.increment, old.increment),
            ("MINVALUE", self.min, old.min),
            ("MAXVALUE", self.max, old.max),
            ("START WITH", if stays { old.first() } else { self.first() }, old.first()),
            ("CACHE", self.cache, old.cache),
        ];
        let numbers = numbers.into_iter().filter(|(_, new, old)| new != old);
        let cycle = if self.cycles { "CYCLE" } else { "NO CYCLE" };
        ((self.bits != old.bits).then(|| format!("AS {}", self.ty())).into_iter())
            .chain(numbers.map(|(option, number, _)| format!("{option} {number}")))
            .chain((self.cycles != old.cycles).then(|| cycle.to_owned()))
            .collect()
    }

    /// Returns the sequence of an identity column after the column has changed to `bits`.
    pub(crate) fn resized(&self, bits: u8) -> Self {
        let [old, new] = [self.bits, bits].map(|bits| i64::MAX >> (64 - bits));
        let min = if self.min == -old - 1 { -new - 1 } else { self.min };
        Self { bits, min, max: if self.max == old { new } else { self.max }, ..self.clone() }
    }

    fn ty(&self) -> &'static str {
        match self.bits {
            16 => "smallint",
            32 => "integer",
            _ => "bigint",
        }
    }

    /// Returns the name that the server gives the sequence of a column.
    pub(crate) fn usual_name(table: &Name, column: &str) -> Name {
        table.beside(&names::conventional(&table.name, column, "seq"))
    }
}
