//! The subscriptions on the page of the jobs.

use doudou_jobs::topics::SubscriptionStatus;
use serde_json::{Value, json};

use super::duration;
use super::html::{button, encoded};
use crate::jobs::Queue;
use crate::manage::html::Html;
use crate::manage::times::Span;

pub(super) struct Subscriptions(Vec<SubscriptionStatus>);

impl Subscriptions {
    pub(super) async fn read(queue: &Queue) -> doudou_db::Result<Self> {
        queue.subscriptions().await.map(Self)
    }

    pub(super) fn json(&self) -> Value {
        let each = self.0.iter().map(|SubscriptionStatus { name, lag, problem, is_gone }| {
            let lag = duration(*lag).as_secs();
            json!({ "name": name, "lagSeconds": lag, "problem": problem, "eventsAreGone": is_gone })
        });
        each.collect()
    }

    pub(super) fn html(&self) -> Html {
        if self.0.is_empty() {
            return Html::default();
        }
        let rows = self.0.iter().map(row);
        let mut html = Html::heading("Subscriptions");
        html.push(&Html::table(["Subscription", "Lag", "Problem", "Actions"], rows));
        html
    }
}

fn row(subscription: &SubscriptionStatus) -> [Html; 4] {
    let SubscriptionStatus { name, lag, problem, is_gone } = subscription;
    let problem = match problem {
        Some(problem) => Html::words([Html::badge("bad", "waits"), Html::text(problem)]),
        None => Html::default(),
    };
    let actions = if *is_gone {
        let url = format!("jobs/subscription/skip?name={}", encoded(name));
        Html::folded(&Html::text("Skip the lost events"), &button(&url, "Skip for good"))
    } else {
        Html::default()
    };
    [Html::code(name), Html::text(Span(duration(*lag))), problem, actions]
}

/// Lets a subscription continue after events that are gone. Returns whether it had such a gap.
pub(super) async fn skip(queue: &Queue, name: &str) -> doudou_db::Result<bool> {
    let runs_here = queue.worker.subscriptions().any(|subscription| subscription == name);
    Ok(runs_here && queue.store.skip_gone(name).await?)
}
