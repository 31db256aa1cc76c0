//! Counts the violations in a large value without keeping them.
//!
//! garde's report keeps every violation, which takes many times the size of the request. Generated
//! code therefore first validates a large value in small parts. If they have more violations than a
//! response lists, the whole value is never validated.

use std::cell::{Cell, LazyCell, RefCell};
use std::fmt;

use garde::error::PathComponentKind;
use garde::{Path, Report, Validate};

use super::MAX_LISTED;

/// Number of items and nested values from which a value is validated in parts.
const LARGE: usize = 1_000;

/// Number of violations at which counting ends. garde formats a message for each, so counting all
/// would make an invalid request several times as costly as a valid one.
pub(super) const MAX_COUNTED: usize = 100_000;

/// A position in the value that [`Findings::survey`](super::Findings::survey) visits. `C` is
/// garde's context.
pub struct Survey<'a, C> {
    state: &'a State<C>,
    path: &'a dyn Fn() -> Path,
}

struct State<C> {
    /// Created at its first use.
    context: LazyCell<C>,
    /// Set while the size of a value is measured: the number of parts until it counts as large.
    budget: Cell<Option<usize>>,
    /// The violations that the response lists.
    listed: RefCell<Report>,
    count: Cell<usize>,
}

/// The violations of a value that has more than a response lists.
#[derive(Debug)]
pub(super) struct Overflow {
    pub(super) listed: Report,
    /// Number of the other violations.
    pub(super) unlisted: usize,
}

/// Surveys a value if it is large. Returns its violations if a response can't list them all.
pub(super) fn run<C: Default>(visit: &dyn Fn(&Survey<'_, C>)) -> Option<Overflow> {
    let state = State {
        context: LazyCell::new(C::default as fn() -> C),
        budget: Cell::new(None),
        listed: RefCell::new(Report::new()),
        count: Cell::new(0),
    };
    let survey = Survey { state: &state, path: &Path::empty };
    if survey.is_large(visit) {
        visit(&survey);
    }
    let unlisted = state.count.get().saturating_sub(MAX_LISTED);
    if unlisted == 0 {
        return None;
    }
    Some(Overflow { listed: state.listed.into_inner(), unlisted })
}

impl<C> Survey<'_, C> {
    /// Visits the field `key`.
    pub fn field<T>(&self, key: &str, value: &T, visit: impl Fn(&Survey<'_, C>, &T)) {
        self.enter(key, |survey| visit(survey, value));
    }

    /// Visits the items of a list or the values of a map, which are given with their index or key.
    pub fn each<'v, K: PathComponentKind, T: 'v>(
        &self,
        items: impl Iterator<Item = (K, &'v T)>,
        visit: impl Fn(&Survey<'_, C>, &T),
    ) {
        for (key, item) in items.take_while(|_| self.spend()) {
            self.enter(key, |survey| visit(survey, item));
        }
    }

    /// Validates a value, or visits its `parts` if it is large.
    pub fn value<T: Validate<Context = C>>(&self, value: &T, parts: impl Fn(&Survey<'_, C>)) {
        if !self.spend() {
            return;
        }
        if self.is_measuring() || self.is_large(&parts) {
            return parts(self);
        }
        let mut report = Report::new();
        value.validate_into(&self.state.context, &mut || self.path(), &mut report);
        for (path, error) in report.into_inner() {
            self.add(path, error);
        }
    }

    /// Applies one rule.
    pub fn rule(&self, apply: impl FnOnce() -> garde::Result) {
        if !self.is_measuring()
            && let Err(error) = apply()
        {
            self.add(self.path(), error);
        }
    }

    fn enter(&self, key: impl PathComponentKind, visit: impl FnOnce(&Survey<'_, C>)) {
        // The paths below share this one, so a long key is copied only once.
        let path = LazyCell::new(|| (self.path)().join(key));
        visit(&Survey { state: self.state, path: &|| Path::clone(&path) });
    }

    /// Measures a value by visiting its `parts`, without validating them.
    fn is_large(&self, parts: &dyn Fn(&Survey<'_, C>)) -> bool {
        self.state.budget.set(Some(LARGE));
        parts(self);
        self.state.budget.take() == Some(0)
    }

    fn is_measuring(&self) -> bool {
        self.state.budget.get().is_some()
    }

    /// Counts a part of a value that is measured. Returns `false` once that value is large, or
    /// enough violations were counted.
    fn spend(&self) -> bool {
        let budget = self.state.budget.get().map(|left| left.saturating_sub(1));
        self.state.budget.set(budget);
        budget != Some(0) && self.state.count.get() < MAX_COUNTED
    }

    /// Returns the path for the next violation. It is built only if that will be listed.
    fn path(&self) -> Path {
        if self.state.count.get() < MAX_LISTED { (self.path)() } else { Path::empty() }
    }

    fn add(&self, path: Path, error: garde::Error) {
        let earlier = self.state.count.get();
        self.state.count.set(earlier + 1);
        if earlier < MAX_LISTED {
            self.state.listed.borrow_mut().append(path, error);
        }
    }
}

impl<C> fmt::Debug for Survey<'_, C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Survey").field("path", &(self.path)()).finish_non_exhaustive()
    }
}
