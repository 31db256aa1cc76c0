//! Finds out which tenants the conditions of raw SQL ask for.

use std::collections::HashMap;
use std::ops::Range;

use super::conditions::{Clause, Predicate};
use super::landmarks::Role;
use super::lists::Assignment;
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

/// The conditions and the arguments of a statement.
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
        // Within a function such as `UNHEX`, a literal isn't the id itself.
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

    /// Returns the fewest tenants that any clause, or its definition, limits a column to.
    fn of_column(&self, column: &Column, reached: &mut Reached) -> Tenants {
        let source = &self.names.sources[column.source];
        if let Some(known) = reached.columns.get(column) {
            return *known;
        }
        let renames_columns = source.shape.is_some() && source.columns.is_some();
        if matches!(source.role, Role::Inserted | Role::Other) || renames_columns {
            return Tenants::All;
        }

        // A cycle of equalities that comes back to this column proves nothing.
        reached.columns.insert(column.clone(), Tenants::All);
        let mut least = if source.role == Role::Outer && self.names.is_tenant(column) {
            Tenants::Own
        } else if source.body.is_some() {
            let origins = self.names.origins(&[Operand::Column(column.clone(), 0)]);
            self.of_operands(&origins, reached)
        } else {
            Tenants::All
        };
        for clause in &self.clauses {
            if clause.query == source.query && clause.filtered.contains(&source.first) {
                least = least.min(self.of_predicate(&clause.predicate, column, reached));
            }
        }
        reached.columns.insert(column.clone(), least);
        least
    }

    /// Returns the tenants that a predicate limits the column `wanted` to.
    fn of_predicate(
        &self,
        predicate: &Predicate,
        wanted: &Column,
        reached: &mut Reached,
    ) -> Tenants {
        match predicate {
            Predicate::All(parts) => {
                let limits = parts.iter().map(|part| self.of_predicate(part, wanted, reached));
                limits.min().unwrap_or(Tenants::All)
            }
            Predicate::Any(alternatives) => self.of_alternatives(alternatives, wanted, reached),
            Predicate::Equal { column, is_bare: true, operands, .. } if column == wanted => {
                self.of_operands(operands, reached)
            }
            // A join by a key gives a row the tenant of its partner.
            Predicate::Equal { column, is_bare: true, operands, .. }
                if !reached.ignores_keys
                    && column.source == wanted.source
                    && self.names.is_tenant(wanted) =>
            {
                match self.partners(column, operands) {
                    Some(tenant_columns) => self.of_operands(&tenant_columns, reached),
                    None => Tenants::All,
                }
            }
            _ => Tenants::All,
        }
    }

    /// Implements [`Self::of_predicate`] for the alternatives of an `OR`.
    fn of_alternatives(
        &self,
        alternatives: &[(Predicate, Range<usize>)],
        wanted: &Column,
        reached: &mut Reached,
    ) -> Tenants {
        let mut limits = Vec::new();
        for (alternative, _) in alternatives {
            // Where an outer join has found no row, there is no tenant to limit.
            let is_missing =
                matches!(alternative, Predicate::Missing(source) if *source == wanted.source);
            if !is_missing {
                limits.push(self.of_predicate(alternative, wanted, reached));
            }
        }

        let mut tokens = alternatives.iter().flat_map(|(_, tokens)| tokens.clone());
        let has_placeholder = tokens.any(|at| self.names.marks.is_placeholder(at));
        union(&limits, has_placeholder).max(Tenants::Own)
    }

    /// Returns the tenants that a value can stand for if it equals one of the operands.
    fn of_operands(&self, operands: &[Operand], reached: &mut Reached) -> Tenants {
        let mut limits = Vec::with_capacity(operands.len());
        let mut has_placeholder = false;
        for operand in operands {
            match operand {
                Operand::Column(column, _) => {
                    limits.push(self.of_column(column, reached).max(Tenants::Own));
                }
                Operand::Other(tokens) => {
                    let tenants = self.of_value(tokens);
                    if matches!(tenants, Tenants::Named | Tenants::Argument) {
                        reached.others.push(tokens.clone());
                    }
                    has_placeholder |= self.names.marks.is_placeholder(tokens.start);
                    limits.push(tenants);
                }
            }
        }
        union(&limits, has_placeholder)
    }

    /// Returns the tenants that an expression other than a column can stand for.
    fn of_value(&self, range: &Range<usize>) -> Tenants {
        let marks = self.names.marks;
        let start = range.start;
        let is_literal = |at: usize| {
            // A database may take any text for the number 0.
            marks.0[at].text.ends_with('\'')
                || marks.is_number(at) && matches!(self.id, Bound::Integer(_))
        };
        match range.len() {
            1 if let Some(argument) = self.arguments.get(&start) => self.of_argument(argument),
            1 if marks.is(start, "NULL") => Tenants::Own,
            1 if is_literal(start) => Tenants::Named,
            // A literal with a prefix: `-1`, `X'…'` or `UUID '…'`.
            2 if marks.is(start, "- X UUID") && is_literal(start + 1) => Tenants::Named,
            3 if marks.is_placeholder(start) => Tenants::Stated,
            _ => Tenants::All,
        }
    }

    /// Returns the tenants that the value of a placeholder can stand for.
    fn of_argument(&self, argument: &Bound) -> Tenants {
        match argument {
            Bound::Null => Tenants::Own,
            // The first character is the tag of the type, so `7` and `"7"` are the same id here.
            _ if argument.to_tagged()[1..] == self.id.to_tagged()[1..] => Tenants::Own,
            Bound::Text(_) | Bound::Uuid(_) | Bound::Bytes(_) => Tenants::Argument,
            _ if matches!(self.id, Bound::Integer(_)) => Tenants::Argument,
            _ => Tenants::All,
        }
    }

    /// Returns the tenant columns beside the operands, if each of them identifies the same row as `key`.
    fn partners(&self, key: &Column, operands: &[Operand]) -> Option<Vec<Operand>> {
        let key_tables = self.identified(key);
        let mut tenant_columns = Vec::new();
        for origin in self.names.origins(operands) {
            let Operand::Column(other, at) = origin else { return None };
            if !self.identified(&other).iter().any(|table| key_tables.contains(table)) {
                return None;
            }
            tenant_columns.push(Operand::Column(self.names.tenant(other.source)?, at));
        }
        Some(tenant_columns)
    }

    /// Returns the tables in which a column's value is the primary key of a row of the same tenant.
    fn identified(&self, Column { source, name }: &Column) -> Vec<*const Shape> {
        let Some(shape) = self.names.sources[*source].shape else { return Vec::new() };
        let is_key = |shape: &Shape, name: &str| {
            !shape.table().is_view && shape.position(name).is_some_and(|at| shape.key() == [at])
        };

        let mut tables = Vec::new();
        if is_key(shape, name) {
            tables.push(std::ptr::from_ref(shape));
        }
        for key in shape.table().foreign_keys.iter().filter(|key| !key.is_virtual) {
            let Some(at) = key.columns.iter().position(|column| column.eq_ignore_ascii_case(name))
            else {
                continue;
            };
            for &parent in shape.domain.shapes {
                if parent.is_parent_of(key)
                    && is_key(parent, &key.references[at])
                    && shape.stays_within_tenant(key, parent)
                {
                    tables.push(std::ptr::from_ref(parent));
                }
            }
        }
        tables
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
        match predicate {
            Predicate::All(parts) => {
                parts.iter().flat_map(|part| self.agreeing(part, query)).collect()
            }
            Predicate::Equal { column, at, operands, .. } if self.become_own(operands) => {
                vec![(column.clone(), *at)]
            }
            Predicate::Any(alternatives) => self.agreeing_in_alternatives(alternatives, query),
            _ => Vec::new(),
        }
    }

    /// Implements [`Self::agreeing`] for the alternatives of an `OR`.
    fn agreeing_in_alternatives(
        &self,
        alternatives: &[(Predicate, Range<usize>)],
        query: &Range<usize>,
    ) -> Vec<(Column, usize)> {
        let marks = self.names.marks;
        let by_alternative: Vec<_> =
            alternatives.iter().map(|(alternative, _)| self.agreeing(alternative, query)).collect();
        // After a full join, either side may have the tenant.
        let has_full_join = marks.outermost(query.clone()).any(|at| marks.is(at, "FULL"));
        let is_in_each = |column: &Column| {
            let stands_for_it =
                |other: &Column| other == column || has_full_join && self.names.is_tenant(other);
            by_alternative
                .iter()
                .all(|columns| columns.iter().any(|(other, _)| stands_for_it(other)))
        };

        let mut agreeing = Vec::new();
        for (columns, (_, tokens)) in by_alternative.iter().zip(alternatives) {
            // `org = {tenant} AND a OR b` only lacks parentheses, but `org = {tenant} OR b` asks
            // for more.
            let lacks_parentheses = marks.split(tokens.clone(), "AND").len() > 1;
            for (column, at) in columns {
                if lacks_parentheses || is_in_each(column) {
                    agreeing.push((column.clone(), *at));
                }
            }
        }
        agreeing
    }

    /// Whether the tenant's condition for a column would override one that the statement has.
    pub(super) fn would_override(&self, tenant: &Column) -> bool {
        let names = self.names;
        let agreeing: Vec<_> = self
            .clauses
            .iter()
            .flat_map(|clause| self.agreeing(&clause.predicate, &clause.query))
            .collect();
        let assignments = names.marks.assignments();
        let role = names.sources[tenant.source].role;

        (0..names.marks.0.len()).any(|at| {
            let Some(column) = names.column(at) else { return false };
            if !self.is_tested(at, role, &assignments) {
                return false;
            }
            let origins = names.origins(&[Operand::Column(column.clone(), at)]);
            let may_be_tenant = origins
                .iter()
                .any(|origin| matches!(origin, Operand::Column(other, _) if other == tenant));
            may_be_tenant
                && self.tenants(&column) > Tenants::Own
                && !agreeing.contains(&(column, at))
        })
    }

    /// Whether the statement tests the value of the column whose name ends at `at`. `role` is that
    /// of the table whose tenant is in question.
    fn is_tested(&self, at: usize, role: Role, assignments: &[Assignment]) -> bool {
        let marks = self.names.marks;
        // With an outer join, `IS [NOT] NULL` only asks whether a row was found.
        let tests_presence = marks.is(at + 1, "IS")
            && (2..4).any(|step| marks.is(at + step, "NULL"))
            && marks.0.iter().any(|token| token.is("LEFT RIGHT FULL"));
        if tests_presence {
            return false;
        }

        let is_around =
            |clause: &Clause| clause.tokens.contains(&at) && clause.query == self.names.query(at);
        if self.clauses.iter().any(is_around) {
            return true;
        }

        // The `=` of an assignment compares nothing.
        let compares = |operator: usize| {
            marks.is(operator, "= == <=> <> != < <= > >=")
                && assignments.iter().all(|assignment| assignment.target.end != operator)
        };
        let before_name = at.wrapping_sub(if marks.follows(at, ".") { 3 } else { 1 });
        let is_compared = compares(before_name)
            || compares(at + 1)
            || marks.is(before_name, "CASE")
            || marks.is(at + 1, "IN IS NOT BETWEEN LIKE");
        is_compared && role != Role::Inserted
    }

    /// Whether the statement may write another tenant's id to a tenant column.
    pub(super) fn gives_away(&self, tenant: &Column) -> bool {
        let names = self.names;
        let marks = names.marks;
        let source = &names.sources[tenant.source];
        if marks.is(source.query.start, "SELECT") {
            return false;
        }

        let is_tenant_column = |at: usize| {
            names.column(at).as_ref() == Some(tenant)
                && (marks.follows(at, ".") || marks.is_target(source.first))
        };
        let mut written = Vec::new();
        for Assignment { target, value } in marks.assignments() {
            for (column, operands) in names.pairs(target, &value) {
                if is_tenant_column(column.end - 1) {
                    written.push(operands);
                }
            }
        }
        // In the column list of an insert, every second token is a comma.
        if source.role == Role::Inserted
            && let Some(list) = &source.columns
            && let Some(part) =
                list.clone().step_by(2).position(|at| marks.is_name(at, &tenant.name))
        {
            written.push(names.operands(list.end + 1..source.query.end, Some(part)));
        }
        written.iter().any(|operands| !self.become_own(operands))
    }
}

/// Combines alternatives. An argument that is an alternative to `{tenant}` is another tenant on purpose.
fn union(alternatives: &[Tenants], has_placeholder: bool) -> Tenants {
    let widest = alternatives.iter().copied().max().unwrap_or(Tenants::All);
    if widest == Tenants::Argument && has_placeholder && alternatives.contains(&Tenants::Stated) {
        return Tenants::Named;
    }
    widest
}
