//! Checks of the validation rules of requests, once all their types are parsed.

mod dives;
mod param_rules;
mod survey;
