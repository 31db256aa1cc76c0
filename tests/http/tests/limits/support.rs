//! The test service, and requests whose work is counted.

use doudou_rt::{Body, EventStream, Result, Service, Upload, testing};
use futures_util::FutureExt;
use http_body_util::BodyExt;

use crate::api::{TreesClient, TreesServer};
use crate::svc::{Batch, Forest, Found, Groups, Item, Reply, Rule, RuleError, Trees};

struct Handlers;

impl Trees for Handlers {
    async fn post_rule(&self, _: Rule) -> Result<()> {
        Ok(())
    }

    async fn post_forest(&self, _: Option<u8>, _: Forest) -> Result<()> {
        Ok(())
    }

    async fn post_form(&self, file: Upload, _: Option<Rule>) -> Result<Option<String>> {
        Ok(file.file_name().map(str::to_owned))
    }

    async fn post_groups(&self, _: Groups) -> Result<()> {
        Ok(())
    }

    async fn post_batch(&self, _: Batch) -> Result<()> {
        Ok(())
    }

    async fn post_items(&self, _: Vec<Item>) -> Result<()> {
        Ok(())
    }

    async fn get_rules(&self, levels: u8) -> Result<Vec<Rule>> {
        Ok(vec![rule(levels)])
    }

    async fn get_reply(&self, levels: u8) -> Result<Reply> {
        Ok(Reply { etag: "1".to_owned(), rule: rule(levels) })
    }

    async fn get_events(&self, levels: u8) -> Result<EventStream<Rule>> {
        Ok(EventStream::from_iter([rule(levels)]))
    }

    async fn get_variant(&self, levels: u8, fails: bool) -> Result<Found, RuleError> {
        if fails { Err(RuleError::Invalid(rule(levels))) } else { Ok(Found::Rule(rule(levels))) }
    }

    async fn get_error(&self, levels: u8) -> Result<(), RuleError> {
        Err(RuleError::Violated { rule: rule(levels) })
    }
}

pub fn server() -> impl Service {
    TreesServer::new(Handlers)
}

pub fn client() -> TreesClient {
    testing::client(server()).into()
}

pub fn rule(levels: u8) -> Rule {
    (0..levels).fold(Rule::Is { is: "x".to_owned() }, |rule, _| Rule::All { rules: vec![rule] })
}

/// A response, and the allocations that were needed to produce it.
pub struct Measured {
    pub status: u16,
    pub text: String,
    pub work: allocation_counter::AllocationInfo,
}

impl Measured {
    pub fn hit_work_limit(&self) -> bool {
        self.status == 400 && self.text.contains("work limit")
    }
}

pub fn post(service: impl Service, path: &str, json: &str) -> Measured {
    let request = http::Request::post(path).header("content-type", "application/json");
    measure(service, request.body(json.to_owned().into()).unwrap())
}

pub fn measure(service: impl Service, request: http::Request<Body>) -> Measured {
    let mut response = None;
    let work = allocation_counter::measure(|| response = service.call(request).now_or_never());
    let (head, body) = response.unwrap().into_parts();
    let bytes = body.collect().now_or_never().unwrap().unwrap().to_bytes();
    Measured { status: head.status.as_u16(), text: String::from_utf8(bytes.into()).unwrap(), work }
}
