//! Sends requests to one Nacos server, in its version of the API and with its token.
//!
//! Nacos 2 has only the API v1, and Nacos 3.2 only v3. Both take the same parameters. v1 is
//! preferred, because a cluster of Nacos 3.0 doesn't pass a write of v3 to the member that is
//! responsible for the instance. That member alone replicates the instance, and checks its
//! heartbeats.

use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use doudou_rt::client::Client;
use doudou_rt::config::Secret;
use doudou_rt::http::{Method, StatusCode};
use serde::Deserialize;
use tokio::sync::Mutex;
use tokio::time::Instant;

use super::sessions::{self, Sessions};
use super::settings::NacosSettings;
use crate::failure::describe;
use crate::source::Source;

/// Minimum time between two logins. Without it, a missing permission would cause one per request.
const LOGIN_INTERVAL: Duration = Duration::from_secs(5);

/// Minimum timeout of a login. Nacos is slow to check a password, and goes on with it after the
/// client has left, so early retries would overload it.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(15);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Operation {
    Register,
    Heartbeat,
    Deregister,
    /// Lists the enabled instances of a service.
    List,
    /// Returns one instance, even a disabled one.
    Describe,
    /// Lists the namespaces.
    Namespaces,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Version {
    V1,
    V3,
}

impl Operation {
    fn route(self, version: Version) -> (Method, &'static str) {
        match (version, self) {
            (Version::V1, Self::Register) => (Method::POST, "/v1/ns/instance"),
            (Version::V1, Self::Heartbeat) => (Method::PUT, "/v1/ns/instance/beat"),
            (Version::V1, Self::Deregister) => (Method::DELETE, "/v1/ns/instance"),
            (Version::V1, Self::List) => (Method::GET, "/v1/ns/instance/list"),
            (Version::V1, Self::Describe) => (Method::GET, "/v1/ns/instance"),
            (Version::V1, Self::Namespaces) => (Method::GET, "/v1/console/namespaces"),
            (Version::V3, Self::Register | Self::Heartbeat) => {
                (Method::POST, "/v3/client/ns/instance")
            }
            (Version::V3, Self::Deregister) => (Method::DELETE, "/v3/client/ns/instance"),
            (Version::V3, Self::List) => (Method::GET, "/v3/client/ns/instance/list"),
            (Version::V3, Self::Describe) => (Method::GET, "/v3/admin/ns/instance"),
            (Version::V3, Self::Namespaces) => (Method::GET, "/v3/admin/core/namespace/list"),
        }
    }
}

/// The names and values of a request's query.
pub(super) type Parameters = Vec<(&'static str, String)>;

#[derive(Clone)]
pub(super) struct Login {
    user: String,
    first_password: Secret,
    source: Source,
}

impl Login {
    /// Returns `None` if the settings name no user.
    pub(super) fn new(settings: &NacosSettings, source: &Source) -> Option<Self> {
        Some(Self {
            user: settings.gdd_nacos_username.clone()?,
            first_password: settings.gdd_nacos_password.clone().unwrap_or_default(),
            source: source.clone(),
        })
    }

    /// Reads the password again, because its file may have been renewed.
    fn password(&self) -> Secret {
        let settings = self.source.read::<NacosSettings>().ok();
        let renewed = settings.and_then(|settings| settings.gdd_nacos_password);
        renewed.unwrap_or_else(|| self.first_password.clone())
    }
}

/// A failed request.
#[derive(Clone)]
pub(super) struct Failure {
    /// `None` if the server hasn't answered.
    status: Option<StatusCode>,
    /// It has no password and no token.
    pub(super) message: String,
}

impl Failure {
    fn advising(self, advice: &str) -> Self {
        Self { message: format!("{}; {advice}", self.message), ..self }
    }

    fn lacks_route(&self) -> bool {
        use StatusCode as Code;
        matches!(self.status, Some(Code::NOT_FOUND | Code::GONE | Code::NOT_IMPLEMENTED))
    }

    pub(super) fn is_denial(&self) -> bool {
        matches!(self.status, Some(StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN))
    }
}

/// The server's answer to a login.
struct LoginResult {
    time: Instant,
    token: Result<Secret, Failure>,
}

pub(super) struct Server {
    client: Client,
    timeout: Duration,
    login: Option<Login>,
    /// Whether v1 is tried before v3.
    prefers_v1: AtomicBool,
    /// A login holds the lock, so that concurrent requests share its token.
    last_login: Mutex<Option<LoginResult>>,
    sessions: Sessions,
}

impl Server {
    pub(super) fn new(client: Client, timeout: Duration, login: Option<Login>) -> Self {
        Self {
            client,
            timeout,
            login,
            prefers_v1: AtomicBool::new(true),
            last_login: Mutex::default(),
            sessions: Sessions::default(),
        }
    }

    pub(super) fn url(&self) -> &str {
        self.client.base_url()
    }

    /// Returns the body of the response.
    pub(super) async fn send(
        &self,
        operation: Operation,
        query: &Parameters,
    ) -> Result<Vec<u8>, Failure> {
        let prefers_v1 = self.prefers_v1.load(Relaxed);
        let [first, second] =
            if prefers_v1 { [Version::V1, Version::V3] } else { [Version::V3, Version::V1] };
        match self.send_with_login(operation, first, query).await {
            // The server may also have been upgraded since the last request.
            Err(failure) if failure.lacks_route() => {
                let body = self.send_with_login(operation, second, query).await?;
                // Nacos 3.0 lacks only these operations of v1.
                if !matches!(operation, Operation::Describe | Operation::Namespaces) {
                    self.prefers_v1.store(!prefers_v1, Relaxed);
                }
                Ok(body)
            }
            result => result,
        }
    }

    /// Logs in only when the server denies a request. That covers an expired token, and a server
    /// without authentication, which may refuse the login itself.
    async fn send_with_login(
        &self,
        operation: Operation,
        version: Version,
        query: &Parameters,
    ) -> Result<Vec<u8>, Failure> {
        let token = self.last_login.lock().await.as_ref().and_then(|last| last.token.clone().ok());
        let denial = match self.send_once(operation, version, query, token.as_ref()).await {
            Err(failure) if failure.is_denial() => failure,
            result => return result,
        };
        let Some(login) = &self.login else {
            return Err(denial.advising("set GDD_NACOS_USERNAME and GDD_NACOS_PASSWORD"));
        };
        let token = self.new_token(login, version).await?;
        match self.send_once(operation, version, query, Some(&token)).await {
            Err(failure) if failure.is_denial() => {
                let user = &login.user;
                Err(failure
                    .advising(&format!("check the permissions of `{user}` in this namespace")))
            }
            result => result,
        }
    }

    /// Logs in, or returns the result of a recent login.
    async fn new_token(&self, login: &Login, version: Version) -> Result<Secret, Failure> {
        let mut last_login = self.last_login.lock().await;
        if let Some(last) = last_login.as_ref().filter(|last| last.time.elapsed() < LOGIN_INTERVAL)
        {
            return last.token.clone();
        }
        let token = self.log_in(login, version).await;
        if !token.as_ref().is_err_and(Failure::lacks_route) {
            *last_login = Some(LoginResult { time: Instant::now(), token: token.clone() });
        }
        token
    }

    async fn send_once(
        &self,
        operation: Operation,
        version: Version,
        query: &Parameters,
        token: Option<&Secret>,
    ) -> Result<Vec<u8>, Failure> {
        let mut client = self.client.clone();
        // Unlike the parameter `accessToken`, a header stays out of access logs.
        if let Some(token) = token {
            client = client.with_bearer(token.expose());
        }
        let (method, path) = operation.route(version);
        let mut request = client.request(method).literal(path).timeout(self.timeout);
        for (name, value) in query {
            request = request.query(name, value);
        }
        let session_ids = self.sessions.ids();
        for id in &session_ids {
            request = request.cookie(sessions::COOKIE, id.expose());
        }
        match request.send_empty::<doudou_rt::Error>().raw().await {
            Ok(answer) => {
                self.sessions.remember(&answer.headers);
                Ok(answer.into_bytes().into())
            }
            Err(error) => {
                // A request without the permission opens a session too.
                if let Some(headers) = error.headers() {
                    self.sessions.remember(headers);
                }
                let message =
                    describe(&error, self.url(), "GDD_NACOS", session_ids.iter().chain(token));
                Err(Failure { status: error.status(), message })
            }
        }
    }

    async fn log_in(&self, login: &Login, version: Version) -> Result<Secret, Failure> {
        #[derive(Deserialize)]
        #[serde(rename_all = "camelCase")]
        struct Session {
            access_token: String,
        }

        let path = match version {
            Version::V1 => "/v1/auth/users/login",
            Version::V3 => "/v3/auth/user/login",
        };
        let timeout = self.timeout.max(LOGIN_TIMEOUT);
        let request = self.client.request(Method::POST).literal(path).timeout(timeout);
        let request =
            request.form("username", &login.user).form("password", login.password().expose());
        let error = match request.send::<Session, doudou_rt::Error>().await {
            Ok(session) => return Ok(session.access_token.into()),
            Err(error) => error,
        };
        // The body of a response could repeat the password.
        let cause = match error.status() {
            Some(status) => {
                format!(
                    "status {status}; check GDD_NACOS_USERNAME and GDD_NACOS_PASSWORD, and that the \
                 port isn't that of the console"
                )
            }
            None => error.to_string(),
        };
        let message = format!("{}: the login of `{}` failed: {cause}", self.url(), login.user);
        // Nacos answers an unknown user with a 500, and since 3.0 a wrong password too. The body
        // doesn't always tell that from a fault, and the request itself has been denied anyway.
        let status = match error.status() {
            Some(StatusCode::INTERNAL_SERVER_ERROR) => Some(StatusCode::FORBIDDEN),
            status => status,
        };
        Err(Failure { status, message })
    }
}
