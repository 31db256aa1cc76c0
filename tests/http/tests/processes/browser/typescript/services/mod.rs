//! One server with all services that the scripts call.
#![allow(unreachable_pub, reason = "the generator needs public types")]

pub mod probe;
pub mod wrapped;
doudou_rt::include_service!(mod probe_api, "typescript_probe");
doudou_rt::include_service!(mod wrapped_api, "typescript_wrapped");

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use doudou_http_tests::cases::kitchen_sink::api::ShopServer;
use doudou_http_tests::cases::ordinary::{api::OrdinaryServer, svc::Ordinary};
use doudou_http_tests::shop::{Door, Memory};
use doudou_rt::db::{Db, Options, SyncMode};
use doudou_rt::{
    Authenticate, Caller, Config, Context, Credentials, Download, Error, EventStream, Result,
    Server, Upload,
};
use doudou_test_support::program::new_ip;
use example_svc::{database, users::Users, usersvc::UsersvcServer};
use futures_util::{StreamExt, stream};
use tokio::{runtime::Runtime, sync::Notify};

use probe::{ApiError, Feed, Html, Image, Kind, Outcome, Reason, Record, Session};

/// A running server. It stops when dropped.
pub(super) struct Served {
    _runtime: Runtime,
    pub(super) url: String,
}

impl Served {
    /// Starts a server that also serves the folder `site` under `/site/`.
    pub(super) fn start(site: &'static Path) -> Self {
        let runtime = Runtime::new().unwrap();
        let mut options = Options::new("sqlite::memory:").unwrap();
        options.sync = SyncMode::Apply;
        let db = runtime.block_on(database::connect(options)).unwrap();
        let keys = runtime.block_on(Db::connect("sqlite::memory:")).unwrap();
        runtime.block_on(doudou_rt::jobs::prepare(&keys)).unwrap();
        let app = App { site, restart: Arc::default(), db: keys, runs: Arc::default() };
        let services = (
            UsersvcServer::new(Users::new(db)),
            ShopServer::new(Memory::new(), Door),
            probe_api::ProbeServer::new(app.clone(), app.clone()),
            wrapped_api::WrappedServer::new(app.clone()),
            OrdinaryServer::new(app.clone()),
        );
        let bind = move |address: String| {
            Server::new(services.clone()).config(Config::default()).listen(address).bind()
        };
        // On an address of its own, the port stays free during a restart.
        let mut bound = runtime.block_on(bind(format!("{}:0", new_ip()))).unwrap();
        let address = bound.local_addr();
        runtime.spawn(async move {
            loop {
                bound.serve(app.restart.clone().notified_owned()).await.unwrap();
                bound = bind(address.to_string()).await.unwrap();
            }
        });
        let url = format!("http://{address}");
        Self { _runtime: runtime, url }
    }
}

#[derive(Clone)]
struct App {
    site: &'static Path,
    restart: Arc<Notify>,
    db: Db,
    runs: Arc<AtomicU32>,
}

impl AsRef<Db> for App {
    fn as_ref(&self) -> &Db {
        &self.db
    }
}

impl probe::Probe for App {
    async fn site(&self, path: String) -> Result<Download> {
        let media_type = if path == "page.html" { "text/html" } else { "text/javascript" };
        Ok(Download::new(std::fs::read(self.site.join(path))?)
            .with_content_type(media_type)
            .inline())
    }

    async fn paths(&self, name: String, base: String, head: String) -> Result<Vec<String>> {
        Ok(vec![name, base, head])
    }

    async fn post_once(&self, _: String) -> Result<u32> {
        Ok(self.runs.fetch_add(1, Ordering::Relaxed) + 1)
    }

    async fn then(
        &self,
        ids: Vec<u64>,
        kinds: Vec<Kind>,
        size: u8,
        class: Vec<String>,
    ) -> Result<String> {
        Ok(format!("{ids:?} {kinds:?} {size} {class:?}"))
    }

    async fn delete_record(&self, record: Option<Record>) -> Result<Option<Record>> {
        Ok(record)
    }

    async fn put_image(&self, content_type: Option<String>, data: Vec<u8>) -> Result<Image> {
        Ok(Image { content_type: content_type.unwrap(), data })
    }

    async fn post_parts(&self, _file: Option<Upload>, text: Option<String>) -> Result<Html> {
        Ok(Html(text.unwrap_or_default()))
    }

    async fn get_caller(&self, context: Context<Option<String>>) -> Result<Option<String>> {
        Ok(context.into_principal())
    }

    async fn get_outcome(&self, name: String) -> Result<Outcome, ApiError> {
        let link = ["</a,b>; title=\"ü, 中\"", "</c>"].map(str::to_owned).into();
        match &*name {
            "Json" => Ok(Outcome::Json(1)),
            "Text" => Ok(Outcome::Text("1".into())),
            "Empty" => Ok(Outcome::Empty { link, x_total: u64::MAX }),
            "Moved" => Ok(Outcome::Moved { status: 307, location: "?name=Json".into() }),
            url if url.starts_with("http:") => Ok(Outcome::Moved { status: 302, location: name }),
            "Listed" => Err(ApiError::Listed(vec![name])),
            "Reasoned" => Err(ApiError::Reasoned(Reason { reason: name })),
            "Busy" => Err(ApiError::Busy { retry_after: 3, job: 4 }),
            "Limited" => Err(ApiError::Limited),
            _ => Err(ApiError::Failed { status: 507, message: name }),
        }
    }

    async fn sign_in(&self) -> Result<Session> {
        Ok(Session { location: "/".into(), set_cookie: vec!["a=1,2".into(), "b=3".into()] })
    }

    async fn get_count(&self, fail: bool, last_event_id: Option<u8>) -> Result<Feed> {
        let numbers = (last_event_id.unwrap_or(0) + 1..=3).map(Ok);
        let items = stream::iter(numbers.chain(fail.then(|| Err(Error::unavailable("no more")))));
        Ok(Feed { x_live: true, events: EventStream::new(items).with_ids(|number| *number) })
    }

    async fn get_stalled(&self, last_event_id: Option<u8>) -> Result<EventStream<u8>> {
        let events = match last_event_id {
            None => EventStream::new(stream::iter([Ok(1)]).chain(stream::pending())),
            Some(last) => (last + 1..=3).collect(),
        };
        Ok(events.with_ids(|number| *number))
    }

    async fn post_job(&self) -> Result<EventStream<u8>> {
        self.get_stalled(None).await
    }

    async fn restart(&self) -> Result<()> {
        self.restart.notify_one();
        Ok(())
    }
}

impl Ordinary for App {}

impl wrapped::Wrapped for App {
    async fn get_byte(&self, value: u8) -> Result<u8> {
        Ok(value)
    }
}

impl Authenticate for App {
    type Principal = String;

    async fn authenticate(&self, credentials: Credentials<'_>, _: &Caller<'_>) -> Result<String> {
        match credentials {
            Credentials::Bearer(token) => Ok(format!("token {token}")),
            Credentials::ApiKey(key) => Ok(format!("key {key}")),
            _ => Err(Error::unauthorized("unknown scheme")),
        }
    }

    fn has_role(&self, _: &String, _: &str) -> bool {
        false
    }
}
