//! The tables without any tenant column.

use doudou_rt::Table;

#[derive(Debug, Table)]
pub struct Comment {
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(references(Ticket.id))]
    pub ticket_id: i64,
    #[dd(references(Comment.id))]
    pub reply_to: Option<i64>,
    pub text: String,
}

#[derive(Debug, Table)]
pub struct Ticket {
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(references(Label.text))]
    pub label: Option<String>,
    #[dd(index)]
    pub text: String,
}

#[derive(Debug, Table)]
pub struct Label {
    #[dd(pk)]
    pub text: String,
}

#[derive(Debug, Table)]
pub struct Account {
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(unique)]
    pub name: String,
    pub hash: String,
    #[dd(deleted, default = false)]
    pub is_gone: bool,
}
