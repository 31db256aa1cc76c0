//! Excerpts from the pages on jobs, events, idempotency keys and webhooks.

mod events;
mod jobs;
pub mod refund_svc;
mod webhooks;

doudou_rt::include_service!(mod refund_api, "excerpts_work_refund_svc");
