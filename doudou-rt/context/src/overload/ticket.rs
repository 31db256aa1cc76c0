//! The state that a request shares with the queues in which it waits.

use std::cell::Cell;
use std::pin::Pin;
use std::task::{Context, Poll};

/// The bit of [`Ticket::admitted`] for a request that has kept a connection.
const PINNED: u8 = 1 << 7;
/// The bit of [`Ticket::admitted`] for a request whose handler has not begun.
const AT_ENTRANCE: u8 = 1 << 6;

thread_local! {
    static ACTIVE: Cell<Ticket> = const { Cell::new(Ticket::NONE) };
}

/// A resource that can be overloaded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Resource {
    /// The connections of a pool.
    Pool,
    /// The write lock of a database that has only one.
    Writer,
    /// The threads that compute.
    Cpu,
    /// Another service, which has shed a call.
    Callee,
    /// The logins to a database, which is full or slow.
    Login,
    /// A database that can't be reached.
    Database,
}

impl Resource {
    /// All resources.
    pub const ALL: [Self; 6] =
        [Self::Pool, Self::Writer, Self::Cpu, Self::Callee, Self::Login, Self::Database];

    /// Returns the label in metrics, the trouble that follows a method's name, and the cure.
    pub fn texts(self) -> [&'static str; 3] {
        match self {
            Self::Pool => [
                "pool",
                "overloads the connection pool",
                "speed up its statements, or raise DB_POOL_SIZE",
            ],
            Self::Writer => {
                ["writer", "overloads the database's writer", "shorten its writes and transactions"]
            }
            Self::Cpu => ["cpu", "overloads the CPU", "speed it up, or add replicas"],
            Self::Callee => {
                ["callee", "calls an overloaded service", "see the overview of that service"]
            }
            Self::Database => {
                ["database", "cannot connect to the database", "the log has the cause"]
            }
            Self::Login => [
                "login",
                "waits for logins to the database, which are refused or slow",
                "see the log, and check the server and its limit of connections",
            ],
        }
    }
}

/// The effect of an overload on a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// The request goes on.
    Delayed,
    /// A queue asks the server to shed the request.
    Refused,
    /// The server has shed the request.
    Shed,
}

/// The method and the tenant by which a queue divides its resource.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Flow {
    pub(super) method: u16,
    /// A hash of the tenant's id, or 0.
    pub(super) tenant: u32,
    /// Whether the request may hold a connection while it waits for another.
    pub(super) is_nested: bool,
    /// An abandoned request has a lane of its own, so that it passes the writes that wait for it.
    pub(super) is_abandoned: bool,
}

impl Flow {
    /// Work outside of requests and jobs.
    pub const OTHER: Self = Self { method: 0, tenant: 0, is_nested: false, is_abandoned: false };
    /// All background jobs.
    pub const JOBS: Self = Self { method: 1, ..Self::OTHER };
    /// The method of requests without a route. Those of the routes follow.
    const UNROUTED: u16 = 2;
    /// The bit of a method that may write: any but GET, HEAD and OPTIONS.
    pub(super) const WRITES: u16 = 1 << 15;

    /// Returns the flow of the code on this thread.
    #[inline]
    pub fn current(tenant: Option<&str>) -> Self {
        let tenant = tenant.map_or(0, |id| doudou_text::fnv::hash32(id.bytes()));
        let Ticket { method, admitted, is_abandoned, .. } = Ticket::get();
        Self { method, tenant, is_nested: admitted & PINNED != 0, is_abandoned }
    }

    /// Whether the work belongs to a request.
    pub fn is_request(self) -> bool {
        self.method >= Self::UNROUTED
    }

    /// Records that the current request has used a resource, so that it counts as started there.
    #[inline]
    pub fn note_served(self, resource: Resource) {
        Ticket::update(|ticket| ticket.admitted |= self.stage(resource));
    }

    /// Whether the method of the request may write.
    pub fn writes(self) -> bool {
        self.method & Self::WRITES != 0
    }

    /// Returns a bit for [`Ticket::admitted`]. A request queues anew once its tenant is known, or
    /// the query that authenticates it would admit all requests of a busy tenant.
    pub(super) fn stage(self, resource: Resource) -> u8 {
        // Each resource has two bits: one for work without a tenant, and one for work with one.
        let has_tenant = self.tenant != 0;
        1 << (resource as u8 * 2 + u8::from(has_tenant))
    }
}

/// The overload state of a request. The server swaps it in around each poll.
#[derive(Debug, Clone, Copy)]
#[repr(align(8))]
pub struct Ticket {
    method: u16,
    /// Whether the server has load shedding on.
    pub sheds: bool,
    /// The number of side effects that the request may have had.
    pub(super) effects: u16,
    /// Whether the request is a write whose client has disconnected.
    pub is_abandoned: bool,
    /// The number of its futures that stand in a queue.
    pub(super) waiters: u8,
    /// The low bits of the id of its first parcel while that waits as a new request, or 0.
    pub(super) parcel: u32,
    /// The queues that have served the request, as bits.
    pub admitted: u8,
    /// Whether the current poll has ended in a wait that is known to hide no side effect.
    pub waits_harmlessly: bool,
    /// Whether a queue has reported a backlog during the current poll.
    pub(super) has_backlog: bool,
    /// The overload that the request has met.
    pub overload: Option<(Resource, Verdict)>,
}

impl Ticket {
    /// The ticket outside of requests.
    pub const NONE: Self = Self {
        method: Flow::OTHER.method,
        sheds: false,
        effects: 0,
        is_abandoned: false,
        waiters: 0,
        parcel: 0,
        admitted: 0,
        waits_harmlessly: false,
        has_backlog: false,
        overload: None,
    };

    /// Creates the ticket of a request for the route with this index.
    #[inline]
    pub fn new(route: Option<usize>, writes: bool, sheds: bool) -> Self {
        let method = match route {
            // The mask keeps the sum below the bit `Flow::WRITES`.
            Some(route) => Flow::UNROUTED + 1 + (route as u16 & 0x3fff),
            None => Flow::UNROUTED,
        };
        Self { method: if writes { method | Flow::WRITES } else { method }, sheds, ..Self::NONE }
    }

    /// Returns the ticket of this thread.
    #[inline]
    pub fn get() -> Self {
        ACTIVE.get()
    }

    /// Changes the ticket of this thread.
    #[inline]
    pub fn update<T>(change: impl FnOnce(&mut Self) -> T) -> T {
        let mut ticket = ACTIVE.get();
        let result = change(&mut ticket);
        ACTIVE.set(ticket);
        result
    }

    /// Exchanges this ticket with the thread's.
    #[inline]
    pub fn swap(&mut self) {
        *self = ACTIVE.replace(*self);
    }

    /// Runs `work` with this ticket, and restores the previous one even on panic.
    pub fn during<T>(&mut self, work: impl FnOnce() -> T) -> T {
        crate::swap::during(self, Self::swap, work)
    }

    /// Records that the request starts a task, and returns the task's ticket. A request may start
    /// any number, so each counts as one of many waiters.
    pub fn fork(&mut self) -> Self {
        self.add_effect();
        Self { waiters: u8::MAX / 2, parcel: 0, is_abandoned: false, ..*self }
    }

    /// Whether it belongs to a request.
    pub fn is_request(&self) -> bool {
        self.method >= Flow::UNROUTED
    }

    /// Whether the request is a write in a queue, which has yet to learn of a disconnect.
    #[inline]
    pub fn is_waiting_write(&self) -> bool {
        self.waiters > 0 && self.method & Flow::WRITES != 0 && !self.is_abandoned
    }

    /// Whether the request's handler is known not to have begun.
    pub fn is_at_entrance(&self) -> bool {
        self.admitted & AT_ENTRANCE != 0
    }

    /// Sets the result of [`is_at_entrance`](Self::is_at_entrance).
    pub fn set_at_entrance(&mut self, is_there: bool) {
        if is_there {
            self.admitted |= AT_ENTRANCE;
        } else {
            self.admitted &= !AT_ENTRANCE;
        }
    }

    /// Records that the request keeps a connection. Withholding the next one could deadlock it.
    pub fn pin_connection(&mut self) {
        if self.is_request() {
            self.admitted |= PINNED;
        }
    }

    /// Records that a side effect may begin, after which the request isn't shed.
    #[inline]
    pub fn add_effect(&mut self) {
        self.effects = self.effects.saturating_add(1);
    }

    /// Takes back one [`add_effect`](Self::add_effect), whose work is known not to have run.
    pub fn remove_effect(&mut self) {
        self.effects = self.effects.saturating_sub(1);
    }

    /// Whether the request may have had a side effect.
    pub fn has_effect(&self) -> bool {
        self.effects > 0
    }

    /// Whether the request may have had a side effect, or was served at this [`Flow::stage`].
    pub(super) fn has_started(&self, stage: u8) -> bool {
        self.has_effect() || self.admitted & stage != 0
    }
}

/// Awaits work that has no side effect, or that records its own in the ticket.
#[inline]
pub fn harmless<F: Future + Unpin>(work: F) -> Harmless<F> {
    Harmless { work, is_pending: false }
}

/// The future of [`harmless`].
#[derive(Debug)]
pub struct Harmless<F> {
    work: F,
    is_pending: bool,
}

impl<F: Future + Unpin> Future for Harmless<F> {
    type Output = F::Output;

    #[inline]
    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<F::Output> {
        let poll = Pin::new(&mut self.work).poll(context);
        self.is_pending = poll.is_pending();
        if self.is_pending {
            Ticket::update(|ticket| ticket.waits_harmlessly = true);
        }
        poll
    }
}

/// A wait that is given up, as by a timeout, doesn't explain the one that follows it.
impl<F> Drop for Harmless<F> {
    #[inline]
    fn drop(&mut self) {
        if self.is_pending {
            Ticket::update(|ticket| ticket.waits_harmlessly = false);
        }
    }
}
