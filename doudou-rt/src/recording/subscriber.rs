//! Adds the program's `tracing` spans and log lines to the current recording.

use std::fmt::{self, Write as _};
use std::sync::Arc;
use std::time::{Duration, Instant};

use doudou_context::recording::{self, Kind, OpenSpan, Outcome};
use tracing::field::{Field, Visit};
use tracing::span::{Attributes, Id};
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::layer::{Context, Layer};
use tracing_subscriber::registry::LookupSpan;

use crate::body::tee::BODIES;
use crate::context::redact::Redactor;
use crate::context::secrets::SecretNames;
use crate::error::Chain;

/// Targets that aren't recorded: bodies are left out, and statements have spans.
const SKIPPED: [&str; 3] = [BODIES, "doudou_db::statements", "sqlx::query"];

/// A layer of the default subscriber. Spans keep only their names, because `#[instrument]` makes a
/// field of every argument.
pub(crate) struct RecordingLayer(pub(crate) Arc<SecretNames>);

impl<S: Subscriber + for<'a> LookupSpan<'a>> Layer<S> for RecordingLayer {
    fn on_new_span(&self, attributes: &Attributes<'_>, id: &Id, context: Context<'_, S>) {
        if let Some(open) = recording::begin(Kind::Span, attributes.metadata().name())
            && let Some(span) = context.span(id)
        {
            span.extensions_mut().insert(open);
        }
    }

    fn on_enter(&self, id: &Id, context: Context<'_, S>) {
        with_span(id, &context, OpenSpan::enter);
    }

    fn on_exit(&self, id: &Id, context: Context<'_, S>) {
        with_span(id, &context, OpenSpan::exit);
        // The span may still be current: sqlx enters the current span once more.
        if let Some(current) = context.current_span().id() {
            with_span(current, &context, OpenSpan::enter);
        }
    }

    fn on_close(&self, id: Id, context: Context<'_, S>) {
        let Some(span) = context.span(&id) else { return };
        let open = span.extensions_mut().remove::<OpenSpan>();
        if let Some(open) = open {
            open.end(Outcome::Done);
        }
    }

    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        if !recording::is_active() || SKIPPED.contains(&event.metadata().target()) {
            return;
        }
        let level = *event.metadata().level();
        let mut line = Line { text: level.to_string(), redactor: Redactor::new(self.0.clone()) };
        event.record(&mut line);
        recording::add(
            Kind::Log,
            &line.text,
            Instant::now(),
            Duration::ZERO,
            level != Level::ERROR,
        );
    }
}

fn with_span<S: Subscriber + for<'a> LookupSpan<'a>>(
    id: &Id,
    context: &Context<'_, S>,
    work: fn(&OpenSpan),
) {
    if recording::is_active()
        && let Some(span) = context.span(id)
        && let Some(open) = span.extensions().get::<OpenSpan>()
    {
        work(open);
    }
}

/// The level, the message and the redacted fields of an event.
pub(super) struct Line {
    pub(super) text: String,
    pub(super) redactor: Redactor,
}

impl Visit for Line {
    fn record_str(&mut self, field: &Field, value: &str) {
        let name = field.name();
        let value = self.redactor.log_field(field.name(), value);
        match name {
            "request_id" => {}
            "message" => self.text.extend([" ", &*value]),
            _ => self.text.extend([" ", name, "=", &*value]),
        }
    }

    fn record_error(&mut self, field: &Field, error: &(dyn std::error::Error + 'static)) {
        self.record_str(field, &Chain(error).to_string());
    }

    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        let mut text = String::new();
        // If the value's `Debug` fails, the text so far is recorded.
        let _ = write!(text, "{value:?}");
        self.record_str(field, &text);
    }
}

#[cfg(test)]
mod tests {
    use doudou_context::Current;
    use doudou_context::recording::{Origin, Recorder};
    use tracing_subscriber::layer::SubscriberExt as _;

    use super::*;

    #[test]
    fn a_span_that_is_entered_twice_stays_the_parent() {
        let recorder = Recorder::new("shop", 1 << 20);
        let origin = Origin::Job { attempt: 1 };
        let mut root = recorder.request(origin, &mut Current::get(), "", "", std::iter::empty());
        let statement = || recording::add_statement("", "", Instant::now(), Duration::ZERO, true);
        let subscriber = tracing_subscriber::registry().with(RecordingLayer(Arc::default()));
        let _subscriber = tracing::subscriber::set_default(subscriber);
        root.during(|| {
            let span = tracing::info_span!("load");
            span.in_scope(|| {
                span.in_scope(statement);
                statement();
            });
            statement();
        });
        drop(root);
        let entry = recorder.recordings()[0].entry().clone();
        let parents: Vec<_> = entry.spans.iter().map(|span| span.parent).collect();
        assert_eq!(parents, [None, Some(0), Some(0), None]);
    }
}
