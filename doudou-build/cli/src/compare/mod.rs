//! `doudou compare`: sends the same requests to an old and a new service, and shows where their
//! answers differ.
//!
//! `input` reads the requests, `routes` names the route of each, `server` sends it, `difference`
//! compares the two answers, `tally` counts the findings, and `report` prints them.
//!
//! Requests go one at a time: to the old service, to the new one, and after a difference to the old
//! one again. So writes keep their order, and a clock or a counter that has moved between the two
//! services has also moved between the two answers of the old one.

mod difference;
mod input;
mod progress;
mod report;
mod request;
mod routes;
mod secrets;
mod server;
mod tally;

use doudou_rt::http::HeaderMap;

use crate::arguments::compare::{Compare, Format};
use crate::outcome::{Context, Outcome, Result, failure};
use difference::{Difference, Ignored, Noise};
use input::{Entry, Input, Omission};
use progress::Progress;
use request::Request;
use routes::{Route, Routes};
use server::Server;
use tally::{Compared, Proof, Tally};

pub(crate) fn compare(arguments: &Compare) -> Result<Outcome> {
    let old = Server::new(&arguments.old, arguments.rate).context("OLD_URL")?;
    let new = Server::new(&arguments.new, arguments.rate).context("NEW_URL")?;
    if old.base_url() == new.base_url() {
        return Err(failure!("OLD_URL and NEW_URL are the same service"));
    }
    let headers = request::given_headers(&arguments.header)?;
    // This may start the command again, so it comes before a pipe is read.
    let routes = Routes::read(&arguments.selection, new.prefix())?;
    let input = Input::open(&arguments.file, &headers)?;

    let mut run = Run {
        old,
        new,
        headers,
        sends_writes: arguments.writes,
        ignored: Ignored::new(&arguments.ignore),
        routes,
        tally: Tally::default(),
    };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let is_complete = runtime.context("can't start a client")?.block_on(async {
        tokio::select! {
            result = run.send_all(input) => result.map(|()| true),
            Ok(()) = tokio::signal::ctrl_c() => Ok(false),
        }
    })?;

    match arguments.format {
        Format::Text => report::print_text(&run.tally, &run.routes),
        Format::Json => report::print_json(&run.tally, &run.routes),
    }
    if run.tally.has_findings() {
        Ok(Outcome::Found)
    } else if !is_complete {
        Err(failure!("the comparison was interrupted"))
    } else if run.tally.compared == 0 {
        Err(failure!("no request was compared").help("the report says why they were left out"))
    } else if run.tally.refused > 0 && run.tally.admitted == 0 {
        Err(failure!("every request was answered with 401 or 403")
            .help("give a valid token with --header, or put it into the file"))
    } else {
        Ok(Outcome::Done)
    }
}

/// The state of one comparison.
struct Run {
    old: Server,
    new: Server,
    /// The headers of `--header`.
    headers: HeaderMap,
    sends_writes: bool,
    ignored: Ignored,
    routes: Routes,
    tally: Tally,
}

impl Run {
    async fn send_all(&mut self, mut input: Input) -> Result<()> {
        for server in [&mut self.old, &mut self.new] {
            server.connect().await.context(format_args!("can't reach {}", server.base_url()))?;
        }
        let mut progress = Progress::new();
        while let Some(entry) = input.next()? {
            match entry {
                Entry::Request(request) => self.send_with_preflight(request).await,
                Entry::Omitted(reason) => self.tally.omit(reason),
            }
            progress.show(&self.tally, input.percent_read());
            // Lines that are left out await nothing, and must not keep Ctrl-C waiting.
            tokio::task::consume_budget().await;
        }
        Ok(())
    }

    async fn send_with_preflight(&mut self, mut request: Request) {
        let Some(route) = self.routes.find(&request) else {
            return self.tally.omit(Omission::NoRoute);
        };
        // A browser sends no credentials with a preflight.
        if !request.is_preflight() {
            request.headers.extend(self.headers.clone());
        }

        if let Some(preflight) = request.preflight() {
            self.send(&preflight, &route).await;
        }
        if request.is_read() || self.sends_writes {
            self.send(&request, &route).await;
        } else {
            self.tally.omit(Omission::Write);
        }
    }

    async fn send(&mut self, request: &Request, route: &Route) {
        // Even if the old service doesn't answer a write, it may have made it. So the new one gets it.
        let old = self.old.send(request).await;
        let new = self.new.send(request).await;
        let (old, new) = match (old, new) {
            (Ok(old), Ok(new)) => (old, new),
            (old, new) => {
                let differences = vec![Difference::of_failure(&old, &new)];
                let compared = Compared { differences, noise: Vec::new(), proof: Proof::Partial };
                return self.tally.add(route, request, compared);
            }
        };

        let mut differences = difference::find(request, [&old, &new], &self.ignored);
        let mut noise = Vec::new();
        if !differences.is_empty()
            && request.is_read()
            && let Ok(again) = self.old.send(request).await
        {
            let old_noise = Noise::new(difference::find(request, [&old, &again], &self.ignored));
            (noise, differences) =
                differences.into_iter().partition(|difference| old_noise.explains(difference));
        }
        let proof = if [401, 403].contains(&old.status.as_u16()) {
            Proof::Refused
        } else if !new.is_success() || noise.iter().any(Difference::may_hide_others) {
            Proof::Partial
        } else {
            Proof::Full
        };
        self.tally.add(route, request, Compared { differences, noise, proof });
    }
}
