//! The rules of the help desk.

use doudou_rt::db::{self, Db, Tenant, now, parent};
use doudou_rt::{Context, Download, Error, EventStream, Jwt, Result, Upload};
use doudou_rt::{logins::Passwords, topics::Topic};
use notify_client::{NotifyClient, svc::Notice};

use crate::auth::Me;
use crate::dao::{attachment, comment, member, org, slug, ticket};
use crate::domain::{Happened, Member, Org, Role, Status, Ticket};
use crate::svc::*;
use crate::views::{summaries, summary};

const UPDATES: Topic<Update> = Topic::new("tickets.updates");

#[derive(Clone)]
pub struct App {
    pub db: Db,
    pub tokens: Jwt<Me>,
    passwords: Passwords<Member>,
    notify: NotifyClient,
}

impl AsRef<Db> for App {
    fn as_ref(&self) -> &Db {
        &self.db
    }
}

impl Tickets for App {
    async fn sign_up(&self, form: SignUp) -> Result<Session, DeskError> {
        let owner = self.new_member(Role::Owner, form.owner).await?;
        let found = async |db: Db| {
            let org = db.all_tenants().insert(org::New { name: form.org }).await?;
            db.insert(slug::New { name: org.name, org_id: org.id }).await?;
            db.tenant(org.id).insert(owner).await
        };
        self.session(self.db.transaction(found).await?)
    }

    async fn log_in(&self, call: Context, form: LogIn) -> Result<Session, DeskError> {
        // No organisation has the id 0, so an unknown one fails like a wrong password.
        let org = self.db.find(slug::NAME.eq(form.org).select(slug::ORG_ID)).await?;
        let of_org = member::ORG_ID.eq(org.unwrap_or(0));
        let account = of_org.and(member::EMAIL.eq(form.email.to_lowercase()));
        self.session(self.passwords.verify(&call, account, &form.password).await?)
    }

    async fn list_members(&self, me: Context<Me>) -> Result<Vec<Person>, DeskError> {
        let members = self.db(me.principal()).list(member::all().sort(member::NAME.asc())).await?;
        Ok(members.into_iter().map(Person::from).collect())
    }

    async fn add_member(
        &self,
        me: Context<Me>,
        role: Role,
        member: NewMember,
    ) -> Result<Person, DeskError> {
        let row = self.new_member(role, member).await?;
        Ok(self.db(me.principal()).insert(row).await?.into())
    }

    async fn remove_member(&self, me: Context<Me>, id: u64) -> Result<(), DeskError> {
        let remove = async |db: Db<Tenant>| {
            let owners = db.list(member::ROLE.eq(Role::Owner).for_update()).await?;
            if owners.iter().all(|owner| owner.id == id) {
                return Err(DeskError::LastOwner);
            }
            db.delete::<Member>(id).await?;
            db.update_where(ticket::ASSIGNEE_ID.eq(id), ticket::ASSIGNEE_ID.set(None)).await?;
            Ok(())
        };
        self.db(me.principal()).transaction(remove).await
    }

    // With `#[idempotency_key]`, the whole method is a transaction.
    async fn open_ticket(&self, me: Context<Me>, ticket: NewTicket) -> Result<Summary, DeskError> {
        let me = me.principal();
        let db = self.db(me);
        let org: Org = db.patch(me.org, org::LAST_TICKET.increase(1)).await?;
        let row = ticket::New {
            number: org.last_ticket,
            subject: ticket.subject,
            description: ticket.body,
            status: Status::Open,
            requester_id: me.id,
        };
        let ticket = db.insert(row).await?;
        self.announce(&db, me, &ticket, Happened::Opened, &ticket.description).await?;
        summary(&db, me, ticket).await
    }

    async fn list_tickets(
        &self,
        me: Context<Me>,
        search: Option<String>,
        status: Option<Status>,
        after: Option<String>,
        size: u32,
    ) -> Result<Slice<Summary>, DeskError> {
        let me = me.principal();
        let db = self.db(me);
        let words = ticket::search::WORDS.matches_some(search.as_deref());
        let filter = me.tickets().and(ticket::STATUS.eq_some(status)).and(words);
        let page =
            db.page_after(filter.sort(ticket::UPDATED_AT.desc()), after.as_deref(), size).await?;
        Ok(Slice { items: summaries(&db, me, page.items).await?, next: page.next })
    }

    async fn get_ticket(&self, me: Context<Me>, number: u32) -> Result<Thread, DeskError> {
        let me = me.principal();
        let db = self.db(me);
        let ticket = db.one(me.ticket(number)).await?;
        let comments = me.comments().and(comment::TICKET_ID.eq(ticket.id)).sort(comment::ID.asc());
        let comments = db.list_with(comments, parent(comment::AUTHOR_ID).with_deleted()).await?;
        let files = attachment::TICKET_ID.eq(ticket.id).sort(attachment::ID.asc());
        let files =
            db.list(files.select((attachment::ID, attachment::NAME, attachment::SIZE))).await?;
        Ok(Thread {
            body: ticket.description.clone(),
            ticket: summary(&db, me, ticket).await?,
            comments: comments.into_iter().map(Remark::from).collect(),
            files: files.into_iter().map(|(id, name, size)| File { id, name, size }).collect(),
        })
    }

    async fn change_ticket(
        &self,
        me: Context<Me>,
        number: u32,
        change: Change,
    ) -> Result<Summary, DeskError> {
        let me = me.principal();
        let apply = async |db: Db<Tenant>| {
            let ticket = db.one(me.ticket(number)).await?;
            if let Some(&id) = change.assignee.value()
                && !db.exists(member::ID.eq(id).and(member::ROLE.ne(Role::Customer))).await?
            {
                return Err(DeskError::BadAssignee);
            }
            let changes = [
                ticket::STATUS.set_some(change.status),
                ticket::PRIORITY.set_some(change.priority),
                ticket::ASSIGNEE_ID.set_some(change.assignee),
                ticket::UPDATED_AT.set(now()),
            ];
            let ticket = db.patch(ticket.id, changes).await?;
            let text = format!("The ticket is now {:?}.", ticket.status);
            self.announce(&db, me, &ticket, Happened::Changed, &text).await?;
            summary(&db, me, ticket).await
        };
        self.db(me).transaction(apply).await
    }

    async fn add_comment(
        &self,
        me: Context<Me>,
        number: u32,
        comment: NewComment,
    ) -> Result<Remark, DeskError> {
        let me = me.principal();
        let db = self.db(me);
        let NewComment { body, internal } = comment;
        let ticket = lock_unless_closed(&db, me, number).await?;
        if internal && !me.is_staff() {
            return Err(DeskError::StaffOnly);
        }
        let comment = db
            .insert(comment::New { ticket_id: ticket.id, author_id: me.id, body, internal })
            .await?;
        if !internal {
            let reopened = ticket::STATUS.set_some((!me.is_staff()).then_some(Status::Open));
            db.patch(ticket.id, [reopened, ticket::UPDATED_AT.set(now())]).await?;
        }
        let what = if internal { Happened::Noted } else { Happened::Commented };
        self.announce(&db, me, &ticket, what, &comment.body).await?;
        Ok(db.load_one(comment, parent(comment::AUTHOR_ID).with_deleted()).await?.into())
    }

    async fn attach(&self, me: Context<Me>, number: u32, file: Upload) -> Result<File, DeskError> {
        let me = me.principal();
        let name = file.file_name().unwrap_or("file").to_owned();
        let size = file.size();
        let content = file.bytes().await.map_err(Error::from)?.to_vec();
        let store = async |db: Db<Tenant>| {
            let ticket = lock_unless_closed(&db, me, number).await?;
            let row =
                db.insert(attachment::New { ticket_id: ticket.id, name, size, content }).await?;
            publish(&db, &ticket, Happened::Attached).await?;
            Ok(File { id: row.id, name: row.name, size })
        };
        self.db(me).transaction(store).await
    }

    async fn download(&self, me: Context<Me>, id: u64) -> Result<Download, DeskError> {
        let me = me.principal();
        let visible = attachment::TICKET_ID.has(me.tickets());
        let file = self.db(me).one(visible.and(attachment::ID.eq(id))).await?;
        let download = Download::new(file.content).with_file_name(file.name);
        Ok(download.with_content_type("application/octet-stream"))
    }

    async fn watch(
        &self,
        me: Context<Me>,
        last_event_id: Option<String>,
    ) -> Result<EventStream<Update>, DeskError> {
        let me = me.into_principal();
        let updates = UPDATES.stream(&self.db(&me), "all", last_event_id).await?;
        Ok(updates.retain(move |update| me.sees(update)))
    }
}

impl App {
    pub fn new(db: Db, tokens: Jwt<Me>, notify: NotifyClient) -> Result<Self> {
        let passwords = Passwords::from_env(&db.all_tenants(), member::PASSWORD_HASH)?;
        Ok(Self { db, tokens, passwords, notify })
    }

    fn db(&self, me: &Me) -> Db<Tenant> {
        self.db.tenant(me.org)
    }

    async fn new_member(&self, role: Role, form: NewMember) -> Result<member::New> {
        let password_hash = self.passwords.hash(&form.password).await?;
        Ok(member::New { email: form.email.to_lowercase(), name: form.name, role, password_hash })
    }

    fn session(&self, member: Member) -> Result<Session, DeskError> {
        let claims = Me { org: member.org_id, id: member.id, role: member.role };
        Ok(Session { token: self.tokens.issue(&claims).map_err(Error::from)?, me: member.into() })
    }

    /// Tells the browsers and `notify`, if the transaction `db` commits.
    async fn announce(
        &self,
        db: &Db<Tenant>,
        me: &Me,
        ticket: &Ticket,
        what: Happened,
        text: &str,
    ) -> db::Result<()> {
        let assignee = member::ID.is_in(ticket.assignee_id);
        let concerned = match what {
            Happened::Opened => member::ROLE.ne(Role::Customer),
            Happened::Noted => assignee,
            _ => assignee.or(member::ID.eq(ticket.requester_id)),
        };
        let notice = Notice {
            org: me.org,
            ticket: ticket.number,
            what: format!("{what:?}").to_lowercase(),
            subject: ticket.subject.clone(),
            text: text.to_owned(),
            mail_to: db.list(concerned.and(member::ID.ne(me.id)).select(member::EMAIL)).await?,
        };
        self.notify.post_notice(notice).later(db).key(ticket.id).await?;
        publish(db, ticket, what).await
    }
}

async fn lock_unless_closed(db: &Db<Tenant>, me: &Me, number: u32) -> Result<Ticket, DeskError> {
    let ticket = db.one(me.ticket(number).for_update()).await?;
    if ticket.status == Status::Closed { Err(DeskError::Closed) } else { Ok(ticket) }
}

async fn publish(db: &Db<Tenant>, ticket: &Ticket, what: Happened) -> db::Result<()> {
    let update = Update { ticket: ticket.number, requester: ticket.requester_id, what };
    UPDATES.publish(db, "all", &update).await
}
