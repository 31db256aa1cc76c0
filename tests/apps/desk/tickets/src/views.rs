//! Selects the rows that a member may see. A customer sees only its own tickets, without notes.

use doudou_rt::db::{self, Condition, Db, Tenant, children, parent};

use crate::auth::Me;
use crate::dao::{comment, ticket};
use crate::domain::{Comment, Happened, Member, Role, Ticket};
use crate::svc::{DeskError, Person, Remark, Summary, Update};

impl Me {
    pub fn is_staff(&self) -> bool {
        self.role != Role::Customer
    }

    pub fn tickets(&self) -> Condition<Ticket> {
        if self.is_staff() { Condition::every_row() } else { ticket::REQUESTER_ID.eq(self.id) }
    }

    pub fn ticket(&self, number: u32) -> Condition<Ticket> {
        self.tickets().and(ticket::NUMBER.eq(number))
    }

    pub fn comments(&self) -> Condition<Comment> {
        if self.is_staff() { Condition::every_row() } else { comment::INTERNAL.eq(false) }
    }

    pub fn sees(&self, update: &Update) -> bool {
        self.is_staff() || update.requester == self.id && update.what != Happened::Noted
    }
}

pub async fn summaries(db: &Db<Tenant>, me: &Me, tickets: Vec<Ticket>) -> db::Result<Vec<Summary>> {
    // Without `with_deleted`, the tickets of a removed member would be left out.
    let related = (
        parent(ticket::REQUESTER_ID).with_deleted(),
        parent(ticket::ASSIGNEE_ID),
        children(comment::TICKET_ID).filter(me.comments()).count(),
    );
    let rows = db.load(tickets, related).await?.into_iter();
    let summaries = rows.map(|(ticket, requester, assignee, comments)| Summary {
        number: ticket.number,
        subject: ticket.subject,
        status: ticket.status,
        priority: ticket.priority,
        requester: requester.into(),
        assignee: assignee.map(Person::from),
        comments,
        updated_at: ticket.updated_at,
    });
    Ok(summaries.collect())
}

pub async fn summary(db: &Db<Tenant>, me: &Me, ticket: Ticket) -> Result<Summary, DeskError> {
    summaries(db, me, vec![ticket]).await?.pop().ok_or(DeskError::NotFound)
}

impl From<Member> for Person {
    fn from(Member { id, name, role, .. }: Member) -> Self {
        Self { id, name, role }
    }
}

impl From<(Comment, Member)> for Remark {
    fn from((Comment { body, internal, created_at, .. }, author): (Comment, Member)) -> Self {
        Self { author: author.into(), body, internal, created_at }
    }
}
