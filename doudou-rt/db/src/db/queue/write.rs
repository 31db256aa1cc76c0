//! A write that another task runs for its caller.

use std::any::Any;
use std::future::poll_fn;
use std::panic::{AssertUnwindSafe, resume_unwind};
use std::pin::pin;
use std::sync::Arc;
use std::time::Instant;

use doudou_context::Current;
use doudou_context::recording::{self, Kind, Scope};
use futures_util::future::BoxFuture;
use futures_util::{FutureExt as _, TryFutureExt as _};
use tokio::sync::oneshot;
use tracing::Span;

use crate::db::handle::record_wait;
use crate::db::operation::Operation;
use crate::db::session::Session;
use crate::error::{Error, Result};
use crate::sql::View;

/// The result of a write, whose type only its caller knows.
pub(super) type Answer = Result<Box<dyn Any + Send>>;

/// The answer, or the panic of a conversion that the program implements.
pub(super) type Outcome = std::thread::Result<Answer>;

/// The statements of a write.
pub(super) trait Work: Send {
    fn copy(&self) -> Box<dyn Work>;

    fn run<'a>(self: Box<Self>, session: &'a mut Session<'_>) -> BoxFuture<'a, Answer>;
}

impl<T, F> Work for F
where
    T: Send + 'static,
    F: for<'a> FnOnce(&'a mut Session<'_>) -> BoxFuture<'a, Result<T>> + Clone + Send + 'static,
{
    fn copy(&self) -> Box<dyn Work> {
        Box::new(self.clone())
    }

    fn run<'a>(self: Box<Self>, session: &'a mut Session<'_>) -> BoxFuture<'a, Answer> {
        Box::pin(self(session).map_ok(|value| Box::new(value) as _))
    }
}

pub(super) struct Write {
    work: Box<dyn Work>,
    caller: Caller,
    /// The start of its wait.
    pub(super) since: Instant,
}

struct Caller {
    operation: Operation,
    view: Option<Arc<View>>,
    context: Context,
    reply: oneshot::Sender<Outcome>,
}

/// The state that attributes statements and log lines to the caller's request.
struct Context {
    current: Current,
    scope: Scope,
    span: Span,
}

impl Context {
    fn get() -> Self {
        Self { current: Current::get(), scope: Scope::get(), span: Span::current() }
    }

    fn during<T>(&mut self, work: impl FnOnce() -> T) -> T {
        let Self { current, scope, span } = self;
        current.during(|| scope.during(|| span.in_scope(work)))
    }
}

impl Caller {
    /// Runs the statements, and stops them if the caller drops its future.
    async fn run(&mut self, work: Box<dyn Work>, session: &mut Session<'_>) -> Outcome {
        session.operation = self.operation;
        session.assume(self.view.as_ref());
        let mut running = pin!(AssertUnwindSafe(work.run(session)).catch_unwind());
        poll_fn(|task| {
            if self.reply.poll_closed(task).is_ready() {
                Ok(Err(Error::Aborted)).into()
            } else {
                self.context.during(|| running.as_mut().poll(task))
            }
        })
        .await
    }
}

impl Write {
    /// Returns a write, and the future of its answer.
    pub(super) fn new(
        operation: Operation,
        view: Option<Arc<View>>,
        work: Box<dyn Work>,
    ) -> (Self, impl Future<Output = Answer>) {
        let (reply, outcome) = oneshot::channel::<Outcome>();
        let answer = outcome.map(|outcome| match outcome {
            Ok(outcome) => outcome.unwrap_or_else(|panic| resume_unwind(panic)),
            Err(_) => Err(Error::Unconfirmed),
        });
        let caller = Caller { operation, view, context: Context::get(), reply };
        (Self { work, caller, since: Instant::now() }, answer)
    }

    /// Runs a copy of the write in a shared transaction.
    pub(super) async fn attempt(&mut self, session: &mut Session<'_>) -> Outcome {
        self.caller.context.during(|| record_wait(self.since, true));
        self.caller.run(self.work.copy(), session).await
    }

    /// Shows the shared commit in the caller's recording.
    pub(super) fn record_commit(&mut self, start: Instant, is_ok: bool) {
        let add = || recording::add(Kind::Transaction, "COMMIT", start, start.elapsed(), is_ok);
        self.caller.context.scope.during(add);
    }

    pub(super) fn answer(self, outcome: Outcome) {
        let _ = self.caller.reply.send(outcome);
    }

    /// Begins a new wait, after an attempt that was rolled back.
    pub(super) fn again(self) -> Self {
        Self { since: Instant::now(), ..self }
    }

    /// Runs the write with a commit of its own, returns the connection, and answers.
    pub(super) async fn finish(self, session: Result<Session<'_>>) {
        let Self { work, mut caller, since } = self;
        caller.context.during(|| record_wait(since, session.is_ok()));
        let outcome = match session {
            Ok(mut session) => caller.run(work, &mut session).await,
            Err(error) => Ok(Err(error)),
        };
        let _ = caller.reply.send(outcome);
    }
}
