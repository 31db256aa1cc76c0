//! Finds out which tenants the conditions of raw SQL ask for.

use std::collections::HashMap;
use std::ops::Range;

use super::conditions::{Clause, Predicate};
use super::landmarks::Role;
use super::names::{Column, Names, Operand, RESPELLING};
use crate::sql::tokens::Kind;
use crate::table::Shape;
use crate::value::Bound;

/// The tenants that a value can stand for, from the fewest to the most.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Tenants {
    /// The handle's tenant, as in `org = {tenant}`.
    Stated,
    /// The handle's tenant, as it follows from a join.
    Own,
    /// The tenants that the statement lists, as in `org IN ({tenant}, 0)`.
    Named,
    /// Another tenant in an argument, which may come from a caller.
    Argument,
    All,
}

/// The state of one search.
#[derive(Default)]
struct Reached {
    /// The results so far. They end the cycles of equalities.
    columns: HashMap<Column, Tenants>,
    /// The tokens of each value that stands for another tenant.
    others: Vec<Range<usize>>,
    /// Whether a join by a primary or foreign key proves nothing.
    ignores_keys: bool,
}

pub(super) struct Intent<'a> {
    pub(super) names: &'a Names<'a>,
    clauses: Vec<Clause>,
    id: &'a Bound,
    /// The arguments, by the tokens of their placeholders.
    arguments: HashMap<usize, &'a Bound>,
}

impl<'a> Intent<'a> {
    pub(super) fn new(names: &'a Names<'a>, id: &'a Bound, arguments: &'a [Bound]) -> Self {
        let tokens = names.marks.0;
        let places = (0..tokens.len()).filter(|at| tokens[*at].kind == Kind::Mark);
        Self { names, clauses: names.clauses(), id, arguments: places.zip(arguments).collect() }
    }

    /// Returns the tenants to which the statement's own conditions limit a column.
    pub(super) fn tenants(&self, column: &Column) -> Tenants {
        self.of_column(column, &mut Reached::default())
    }

    /// Whether only a join by a key limits a column. That is no proof: the database may lack the
    /// foreign key, shards may repeat an id, and `<=>` matches the `NULL` of every tenant.
    pub(super) fn relies_on_keys(&self, column: &Column) -> bool {
        let mut reached = Reached { ignores_keys: true, ..Reached::default() };
        self.of_column(column, &mut reached) > Tenants::Named
    }

    /// Returns the other tenants that `sql` names for a column, if they can be written as literals.
    pub(super) fn others(&self, column: &Column, sql: &str) -> Option<Vec<String>> {
        let tokens = self.names.marks.0;
        if !matches!(self.id, Bound::Integer(_)) && tokens.iter().any(|token| token.is(RESPELLING))
        {
            return None;
        }
        let mut reached = Reached::default();
        self.of_column(column, &mut reached);
        let literal = |range: &Range<usize>| match self.arguments.get(&range.start).copied() {
            Some(Bound::Integer(id)) => Some(id.to_string()),
            Some(_) => None,
            None => {
                Some(sql[tokens[range.start].start..tokens[range.end - 1].range().end].to_owned())
            }
        };
        reached.others.iter().map(literal).collect()
    }

    fn of_column(&self, column: &Column, reached: &mut Reached) -> Tenants {
        let source = &self.names.sources[column.source];
        if let Some(known) = reached.columns.get(column) {
            return *known;
        }
        if matches!(source.role, Role::Inserted | Role::Other)
            || source.shape.is_some() && source.columns.is_some()
        {
            return Tenants::All;
        }
        reached.columns.insert(column.clone(), Tenants::All);
        let mut least = Tenants::All;
        if source.role == Role::Outer && self.names.is_tenant(column) {
            least = Tenants::Own;
        } else if source.body.is_some() {
            least = self
                .of_operands(&self.names.origins(&[Operand::Column(column.clone(), 0)]), reached);
        }
        for clause in &self.clauses {
            if clause.query == source.query && clause.filtered.contains(&source.first) {
                least = least.min(self.of_predicate(&clause.predicate, column, reached));
            }
        }
        reached.columns.insert(column.clone(), least);
        least
    }

    fn of_predicate(
        &self,
        predicate: &Predicate,
        wanted: &Column,
        reached: &mut Reached,
    ) -> Tenants {
        let found = match predicate {
            Predicate::All(parts) => {
                parts.iter().map(|part| self.of_predicate(part, wanted, reached)).min()
            }
            Predicate::Any(parts) => {
                let is_missing = |part: &Predicate| match part {
                    Predicate::Missing(source) => *source == wanted.source,
                    _ => false,
                };
                let present = parts.iter().filter(|(part, _)| !is_missing(part));
                let all: Vec<_> =
                    present.map(|(part, _)| self.of_predicate(part, wanted, reached)).collect();
                let has_own = parts.iter().any(|(_, tokens)| {
                    tokens.clone().any(|at| self.names.marks.is_placeholder(at))
                });
                Some(union(&all, has_own).max(Tenants::Own))
            }
            Predicate::Equal { column, is_bare: true, operands, .. } if column == wanted => {
                Some(self.of_operands(operands, reached))
            }
            Predicate::Equal { column, is_bare: true, operands, .. }
                if !reached.ignores_keys
                    && column.source == wanted.source
                    && self.names.is_tenant(wanted) =>
            {
                self.partners(column, operands).map(|tenants| self.of_operands(&tenants, reached))
            }
            _ => None,
        };
        found.unwrap_or(Tenants::All)
    }

    fn of_operands(&self, operands: &[Operand], reached: &mut Reached) -> Tenants {
        let all: Vec<_> = operands
            .iter()
            .map(|operand| match operand {
                Operand::Column(column, _) => self.of_column(column, reached).max(Tenants::Own),
                Operand::Other(tokens) => {
                    let tenants = self.of_value(tokens);
                    if matches!(tenants, Tenants::Named | Tenants::Argument) {
                        reached.others.push(tokens.clone());
                    }
                    tenants
                }
            })
            .collect();
        let is_own = |operand: &Operand| match operand {
            Operand::Other(tokens) => self.names.marks.is_placeholder(tokens.start),
            _ => false,
        };
        union(&all, operands.iter().any(is_own))
    }

    fn of_value(&self, range: &Range<usize>) -> Tenants {
        let marks = self.names.marks;
        let is_literal = |at: usize| {
            // A database may take any text for the number 0.
            marks.0[at].text.ends_with('\'')
                || marks.is_number(at) && matches!(self.id, Bound::Integer(_))
        };
        match (range.len(), self.arguments.get(&range.start).copied()) {
            (3, _) if marks.is_placeholder(range.start) => Tenants::Stated,
            (1, Some(Bound::Null)) => Tenants::Own,
            (1, Some(id)) if id.to_tagged()[1..] == self.id.to_tagged()[1..] => Tenants::Own,
            (1, Some(Bound::Text(_) | Bound::Uuid(_) | Bound::Bytes(_))) => Tenants::Argument,
            (1, Some(_)) if matches!(self.id, Bound::Integer(_)) => Tenants::Argument,
            (1, _) if marks.is(range.start, "NULL") => Tenants::Own,
            (1, _) if is_literal(range.start) => Tenants::Named,
            (2, _) if marks.is(range.start, "- X UUID") && is_literal(range.start + 1) => {
                Tenants::Named
            }
            _ => Tenants::All,
        }
    }

    /// Returns the tenant columns beside the operands, if each of them identifies the same row as `key`.
    fn partners(&self, key: &Column, operands: &[Operand]) -> Option<Vec<Operand>> {
        let own = self.identified(key);
        let partner = |operand| {
            let Operand::Column(other, at) = operand else { return None };
            self.identified(&other).iter().find(|shape| own.contains(shape))?;
            Some(Operand::Column(self.names.tenant(other.source)?, at))
        };
        self.names.origins(operands).into_iter().map(partner).collect()
    }

    /// Returns the tables in which a column's value is the primary key of a row of the same tenant.
    fn identified(&self, Column { source, name }: &Column) -> Vec<*const Shape> {
        let Some(shape) = self.names.sources[*source].shape else { return Vec::new() };
        let is_key = |shape: &Shape, name: &str| {
            !shape.table().is_view && shape.position(name).is_some_and(|at| shape.key() == [at])
        };
        let mut found: Vec<_> = is_key(shape, name).then_some(shape).into_iter().collect();
        for key in shape.table().foreign_keys.iter().filter(|key| !key.is_virtual) {
            let Some(at) = key.columns.iter().position(|own| own.eq_ignore_ascii_case(name)) else {
                continue;
            };
            found.extend(shape.domain.shapes.iter().copied().filter(|parent| {
                parent.is_parent_of(key)
                    && is_key(parent, &key.references[at])
                    && shape.stays_within_tenant(key, parent)
            }));
        }
        found.into_iter().map(std::ptr::from_ref).collect()
    }

    /// Whether the operands are the handle's tenant once the statement is confined.
    fn become_own(&self, operands: &[Operand]) -> bool {
        let is_own = |operands: &[Operand]| {
            self.of_operands(operands, &mut Reached::default()) <= Tenants::Own
        };
        is_own(operands)
            || self.names.origins(operands).into_iter().all(|origin| match &origin {
                Operand::Column(column, _) if self.names.is_tenant(column) => {
                    self.tenants(column) != Tenants::Named
                }
                _ => is_own(&[origin]),
            })
    }

    /// Returns the columns in a predicate that ask for no more than the handle's tenant, with their
    /// tokens.
    fn agreeing(&self, predicate: &Predicate, query: &Range<usize>) -> Vec<(Column, usize)> {
        let marks = self.names.marks;
        match predicate {
            Predicate::All(parts) => {
                parts.iter().flat_map(|part| self.agreeing(part, query)).collect()
            }
            Predicate::Equal { column, at, operands, .. } if self.become_own(operands) => {
                vec![(column.clone(), *at)]
            }
            Predicate::Any(parts) => {
                let each: Vec<_> =
                    parts.iter().map(|(part, _)| self.agreeing(part, query)).collect();
                // After a full join, either side may have the tenant.
                let is_full = marks.outermost(query.clone()).any(|at| marks.is(at, "FULL"));
                let is_in_each = |column: &Column| {
                    each.iter().all(|own| {
                        own.iter()
                            .any(|(own, _)| own == column || is_full && self.names.is_tenant(own))
                    })
                };
                let mut found = Vec::new();
                for (own, (_, tokens)) in each.iter().zip(parts) {
                    // `org = {tenant} AND a OR b` lacks parentheses, but `org = {tenant} OR b` asks for more.
                    let is_slip = marks.split(tokens.clone(), "AND").len() > 1;
                    found.extend(
                        own.iter().filter(|(column, _)| is_slip || is_in_each(column)).cloned(),
                    );
                }
                found
            }
            _ => Vec::new(),
        }
    }

    /// Whether the tenant's condition for a column would override one that the statement has.
    pub(super) fn would_override(&self, tenant: &Column) -> bool {
        const OPERATORS: &str = "= == <=> <> != < <= > >=";
        let names = self.names;
        let marks = names.marks;
        let agreeing: Vec<_> = self
            .clauses
            .iter()
            .flat_map(|clause| self.agreeing(&clause.predicate, &clause.query))
            .collect();
        let assignments = marks.assignments();
        let compares = |at: usize| {
            marks.is(at, OPERATORS) && assignments.iter().all(|[target, _]| target.end != at)
        };
        let is_tested = |at: usize| {
            let before = at.wrapping_sub(if marks.follows(at, ".") { 3 } else { 1 });
            let is_in_clause = self
                .clauses
                .iter()
                .any(|clause| clause.tokens.contains(&at) && clause.query == names.query(at));
            let is_compared = compares(before)
                || compares(at + 1)
                || marks.is(before, "CASE")
                || marks.is(at + 1, "IN IS NOT BETWEEN LIKE");
            let tests_presence = marks.is(at + 1, "IS")
                && (2..4).any(|step| marks.is(at + step, "NULL"))
                && marks.0.iter().any(|token| token.is("LEFT RIGHT FULL"));
            !tests_presence
                && (is_in_clause
                    || is_compared && names.sources[tenant.source].role != Role::Inserted)
        };
        (0..marks.0.len()).any(|at| {
            let Some(column) = names.column(at).filter(|_| is_tested(at)) else { return false };
            let origins = names.origins(&[Operand::Column(column.clone(), at)]);
            origins.iter().any(|origin| matches!(origin, Operand::Column(own, _) if own == tenant))
                && self.tenants(&column) > Tenants::Own
                && !agreeing.contains(&(column, at))
        })
    }

    /// Whether the statement may write another tenant's id to a tenant column.
    pub(super) fn gives_away(&self, tenant: &Column) -> bool {
        let names = self.names;
        let marks = names.marks;
        let source = &names.sources[tenant.source];
        if marks.is(source.query.start, "SELECT") {
            return false;
        }
        let is_target = |at: usize| {
            names.column(at).as_ref() == Some(tenant)
                && (marks.follows(at, ".") || marks.is_target(source.first))
        };
        let assigned =
            marks.assignments().into_iter().flat_map(|[left, right]| names.pairs(left, &right));
        let mut values: Vec<_> = assigned
            .filter(|(left, _)| is_target(left.end - 1))
            .map(|(_, values)| values)
            .collect();
        if source.role == Role::Inserted
            && let Some(list) = &source.columns
            && let Some(part) =
                list.clone().step_by(2).position(|at| marks.is_name(at, &tenant.name))
        {
            values.push(names.operands(list.end + 1..source.query.end, Some(part)));
        }
        !values.iter().all(|operands| self.become_own(operands))
    }
}

/// Combines alternatives. An argument that is an alternative to `{tenant}` is another tenant on purpose.
fn union(all: &[Tenants], has_placeholder: bool) -> Tenants {
    match all.iter().copied().max() {
        Some(Tenants::Argument) if has_placeholder && all.contains(&Tenants::Stated) => {
            Tenants::Named
        }
        most => most.unwrap_or(Tenants::All),
    }
}
