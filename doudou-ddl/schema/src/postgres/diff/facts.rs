//! The answers of the server on which a plan depends.
//!
//! Planning doesn't wait for the server. It notes its questions and assumes the best, and is
//! repeated with the answers until it has no new question.

use std::collections::{BTreeSet, HashMap};
use std::mem::take;

use crate::postgres::session::{Fault, Row, Session};

type Answer = Result<Vec<Row>, Fault>;

#[derive(Debug, Default)]
pub(super) struct Facts {
    answers: HashMap<String, Answer>,
    questions: BTreeSet<String>,
    /// Questions that scan a table. They wait until the others can no longer change them.
    counts: BTreeSet<String>,
}

impl Facts {
    /// Returns the answer to a cheap query, or `None` if it is yet to be asked.
    pub(super) fn ask(&mut self, query: &str) -> Option<&Answer> {
        if !self.answers.contains_key(query) {
            self.questions.insert(query.to_owned());
        }
        self.answers.get(query)
    }

    /// Returns the result of a query that counts rows, or 0 if it is yet to be asked.
    pub(super) fn count(&mut self, query: &str) -> Result<u64, Fault> {
        match self.answers.get(query) {
            Some(Ok(rows)) => {
                Ok(rows.first().and_then(|row| row.value().parse().ok()).unwrap_or(0))
            }
            Some(Err(fault)) => Err(fault.clone()),
            None => {
                self.counts.insert(query.to_owned());
                Ok(0)
            }
        }
    }

    /// Returns the second column of an answered count, if it has one.
    pub(super) fn example(&self, query: &str) -> Option<String> {
        let rows = self.answers.get(query)?.as_ref().ok()?;
        let columns = rows.first()?.texts();
        columns.into_iter().nth(1)?
    }

    /// Asks the open questions. Returns whether there were any.
    pub(super) async fn learn(&mut self, session: &mut Session) -> Result<bool, Fault> {
        let questions = take(&mut self.questions);
        let counts = take(&mut self.counts);
        // Counts that must wait are discarded. The next attempt notes those that it still needs.
        let due = if questions.is_empty() { counts } else { questions };
        let queries: Vec<String> = due.into_iter().collect();
        let had_queries = !queries.is_empty();

        let answers = session.try_all(&queries).await?;
        self.answers.extend(queries.into_iter().zip(answers));
        Ok(had_queries)
    }
}
