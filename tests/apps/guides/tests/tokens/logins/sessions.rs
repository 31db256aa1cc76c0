//! Sessions, single-use tokens, API keys and cookies.

use std::time::Duration;

use bookshop::apps::{self, api::AppsClient};
use bookshop::dao::{self, account};
use bookshop::{accounts, domain::Account};
use doudou_rt::logins::{Sessions, Tokens};
use doudou_rt::{KeyPlace, Route, Scheme, codec, db::Db, http::Request, testing};
use futures_util::StreamExt;
use futures_util::future::join_all;

use super::{context, databases, let_pass, new_account, status};
use crate::tokens::assert_has;
use crate::tokens::hooks::statuses;

const HOUR: Duration = Duration::from_hours(1);

fn identify(account: &Account) -> (u64, &str) {
    (account.id, &account.password_hash)
}

/// Its times end between full hours, so that the duration of a test doesn't matter.
fn replica(db: &Db) -> Sessions<Account> {
    let values = [
        ("SESSION_ACCESS_LIFETIME", "90m"),
        ("SESSION_IDLE_TIMEOUT", "150m"),
        ("SESSION_LIFETIME", "210m"),
        ("SESSION_REFRESH_GRACE", "30m"),
        ("SESSION_ORIGINS", "https://app.example.com"),
    ];
    Sessions::from_values(db, "shop", identify, values).unwrap()
}

/// A session of the model.
struct Session {
    account: u64,
    is_ended: bool,
    /// All its tokens, with the hours at which they were issued.
    issued: Vec<(u32, Tokens)>,
}

#[tokio::test]
async fn random_steps_agree_with_a_model() {
    let steps = if std::env::var_os("DOUDOU_SOAK").is_some() { 3000 } else { 300 };
    for db in databases().await {
        let mut seed = 7_u64;
        let mut below = |limit: usize| {
            seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            (seed >> 33) as usize % limit
        };
        let accounts = [new_account(&db, "ada", "").await, new_account(&db, "grace", "").await];
        let replicas = [replica(&db), replica(&db)];
        let mut model = Vec::<Session>::new();
        let mut now = 0;
        for step in 0..steps {
            let sessions = &replicas[below(2)];
            let account = accounts[below(2)];
            if step % 8 == 0 {
                let issued =
                    vec![(now, sessions.start(&db.get(account).await.unwrap()).await.unwrap())];
                model.push(Session { account, is_ended: false, issued });
            }
            let chosen = model.len().saturating_sub(1 + below(3));
            let Session { is_ended, issued, .. } = &mut model[chosen];
            let last = issued.len() - 1;
            let is_live = !*is_ended && now - issued[0].0 <= 3 && now - issued[last].0 <= 2;
            let position = if below(4) == 0 { below(issued.len()) } else { last };
            let (hour, tokens) = issued[position].clone();
            let has_access = is_live && now - hour <= 1;
            match below(24) {
                0 => {
                    sessions.end_all(account).await.unwrap();
                    for session in &mut model {
                        session.is_ended |= session.account == account;
                    }
                }
                1 => {
                    sessions.end(&tokens.access_token).await.unwrap();
                    *is_ended |= has_access;
                }
                2 => {
                    sessions.end(&tokens.refresh_token).await.unwrap();
                    *is_ended = true;
                }
                3..8 => {
                    let_pass(&db, 60).await;
                    now += 1;
                }
                8..16 if is_live && position == last => {
                    issued.push((now, sessions.renew(&tokens.refresh_token).await.unwrap()));
                }
                8..16 if is_live && position + 1 == last && issued[last].0 == now => {
                    let repeated = sessions.renew(&tokens.refresh_token).await.unwrap();
                    assert_eq!(repeated.refresh_token, issued[last].1.refresh_token, "{step}");
                }
                8..16 => {
                    assert_eq!(status(sessions.renew(&tokens.refresh_token).await), 401, "{step}");
                    *is_ended = true;
                }
                _ => {
                    let expected = if has_access { [200, 403, 200] } else { [401; 3] };
                    assert_eq!(statuses(sessions, &tokens.access_token).await, expected, "{step}");
                }
            }
        }
    }
}

#[tokio::test]
async fn a_token_is_used_once_except_in_its_grace_period() {
    for db in databases().await {
        let sessions = replica(&db);
        let ada = new_account(&db, "ada", "").await;
        let first = sessions.start(&db.get(ada).await.unwrap()).await.unwrap();
        let renewed = join_all((0..8).map(|_| sessions.renew(&first.refresh_token))).await;
        let renewed: Vec<_> = renewed.into_iter().map(Result::unwrap).collect();
        let retried = replica(&db).renew(&first.refresh_token).await.unwrap();
        for tokens in &renewed {
            assert_eq!(tokens.refresh_token, retried.refresh_token);
            assert_eq!(statuses(&sessions, &tokens.access_token).await[0], 200);
        }
        let_pass(&db, 31).await;
        assert_eq!(status(sessions.renew(&first.refresh_token).await), 401);
        assert_eq!(statuses(&sessions, &retried.access_token).await, [401; 3]);

        let strict = Sessions::<Account>::from_values(
            &db,
            "shop",
            identify,
            [("SESSION_REFRESH_GRACE", "0s")],
        )
        .unwrap();
        let first = strict.start(&db.get(ada).await.unwrap()).await.unwrap();
        let renewed = join_all((0..8).map(|_| strict.renew(&first.refresh_token))).await;
        let [winner] = &renewed.iter().flatten().collect::<Vec<_>>()[..] else {
            panic!("{renewed:?}")
        };
        assert_eq!(statuses(&sessions, &winner.access_token).await, [401; 3]);

        let link = async || sessions.single_use(ada, "reset", HOUR).await;
        let links = join_all((0..5).map(async |_| link().await.unwrap())).await;
        assert_eq!(status(link().await), 429);
        let undone = db.transaction(async |db| {
            sessions.within(&db).redeem(&links[0], "reset").await?;
            Err::<(), _>(doudou_rt::Error::conflict("undone"))
        });
        assert_eq!(status(undone.await), 409);
        let redeemed = join_all((0..8).map(|_| sessions.redeem(&links[0], "reset"))).await;
        assert_eq!(redeemed.into_iter().map(status).filter(|status| *status == 200).count(), 1);
        assert_eq!(status(sessions.redeem(&links[1], "reset").await), 401);

        let links = join_all((0..5).map(async |_| link().await.unwrap())).await;
        let redeemed = join_all(links.iter().map(|link| sessions.redeem(link, "reset"))).await;
        assert_eq!(redeemed.iter().flatten().count(), 1);
        let outdated = link().await.unwrap();
        db.patch(ada, account::PASSWORD_HASH.set("another hash")).await.unwrap();
        assert_eq!(status(sessions.redeem(&outdated, "reset").await), 401);

        let expired = link().await.unwrap();
        let_pass(&db, 61).await;
        assert_eq!(status(sessions.redeem(&expired, "reset").await), 401);
        let ended = link().await.unwrap();
        sessions.end_all(ada).await.unwrap();
        assert_eq!(status(sessions.redeem(&ended, "reset").await), 401);
    }
}

#[tokio::test]
async fn each_token_has_one_use_and_is_stored_as_a_digest() {
    for db in databases().await {
        let sessions = replica(&db);
        let ada = new_account(&db, "ada", "").await;
        db.patch(ada, account::IS_ADMIN.set(true)).await.unwrap();
        let client = testing::client(apps::server(accounts::app(&db).unwrap()));
        let census = async |key: &str| {
            let client = client.clone().with_api_key(KeyPlace::Header, "x-api-key", key);
            let result = AppsClient::from(client).get_census().await;
            result.err().map_or(200, |error| error.status().unwrap().as_u16())
        };
        let Tokens { access_token, refresh_token, .. } =
            sessions.start(&db.get(ada).await.unwrap()).await.unwrap();
        let key = sessions.create_key(ada, "deploy", &["census"], Duration::MAX).await.unwrap();
        let reset = sessions.single_use(ada, "reset", HOUR).await.unwrap();
        let confirm = sessions.single_use(ada, "confirm", HOUR).await.unwrap();
        let sql = "SELECT id, holder, parent, detail FROM doudou_logins";
        let rows = db.query::<(String, String, String, String)>(sql, ()).await.unwrap();
        let all = [&access_token, &refresh_token, &key, &reset, &confirm];
        for (position, token) in all.into_iter().enumerate() {
            assert!(token.split('.').all(|part| !format!("{rows:?}").contains(part)));
            let found = [
                statuses(&sessions, token).await[0],
                status(sessions.renew(token).await),
                census(token).await,
                status(sessions.redeem(token, "reset").await),
                status(sessions.redeem(token, "confirm").await),
            ];
            assert_eq!(found, std::array::from_fn(|at| if at == position { 200 } else { 401 }));
        }
        for (bearer, is_key) in [(key.as_str(), true), ("of-an-ended-session", false)] {
            let refusal = AppsClient::from(client.clone()).with_bearer(bearer).get_census().await;
            let refusal = refusal.unwrap_err().to_string();
            assert_eq!(refusal.contains("API key belongs in the header"), is_key, "{refusal}");
        }
        let others = Sessions::<Account>::from_values(&db, "others", identify, []).unwrap();
        assert_eq!(statuses(&others, &access_token).await, [401; 3]);

        let [listed] = &sessions.keys(ada).await.unwrap()[..] else { panic!("one key") };
        assert_eq!(listed.name, "deploy");
        assert_eq!(census(&sessions.create_key(ada, "", &[], HOUR).await.unwrap()).await, 403);
        assert_eq!(status(sessions.revoke_key(ada + 1, &listed.id).await), 404);
        db.patch(ada, account::IS_ADMIN.set(false)).await.unwrap();
        assert_eq!(census(&key).await, 403);
        sessions.revoke_key(ada, &listed.id).await.unwrap();
        assert_eq!(census(&key).await, 401);
        db.delete::<Account>(ada).await.unwrap();
        assert_eq!(statuses(&sessions, &access_token).await, [401; 3]);
    }
}

#[tokio::test]
async fn cookies_work_only_for_the_own_and_the_listed_origins() {
    const COOKIE: Scheme = Scheme::ApiKey { place: KeyPlace::Cookie, name: "__Host-session" };
    static ROUTE: Route = Route::new("a", "POST", "/").secured(&[COOKIE], &[]).or_anonymous();
    let db = Db::test(dao::TABLES).await;
    let sessions = replica(&db);
    let ada = &db.get(new_account(&db, "ada", "").await).await.unwrap();
    for (headers, expected) in [
        ("", 200),
        ("sec-fetch-site=same-origin origin=https://behind-a-proxy.example.com", 200),
        ("sec-fetch-site=same-site origin=https://app.example.com", 200),
        ("origin=https://api.example.com", 200),
        ("sec-fetch-site=same-site origin=https://blog.example.com", 403),
        ("sec-fetch-site=cross-site", 403),
        ("origin=https://api.example.com:8443", 403),
        ("origin=null", 403),
    ] {
        let cookies = sessions.start_in_browser(&context(Request::post("/")), ada).await.unwrap();
        for cookie in &cookies {
            assert_has(cookie, &["__Host-", "; Path=/; Secure; HttpOnly; SameSite="]);
        }
        let request = |method: &str| {
            let sent = cookies.iter().map(|cookie| ("cookie", cookie.split(';').next().unwrap()));
            let sent = sent.chain(headers.split(' ').filter_map(|header| header.split_once('=')));
            let request = Request::builder().method(method).header("host", "api.example.com");
            sent.fold(request, |request, (name, value)| request.header(name, value))
        };
        let is_known = async |method| {
            let parts = request(method).body(()).unwrap().into_parts().0;
            codec::admit(&sessions, &ROUTE, &parts).await.ok().map(|caller| caller.is_some())
        };
        assert_eq!(is_known("POST").await, (expected == 200).then_some(true), "{headers}");
        let call = context(request("POST"));
        assert_eq!(status(sessions.renew_in_browser(&call).await), expected, "{headers}");
        assert_eq!(status(sessions.start_in_browser(&call, ada).await), expected, "{headers}");
        // A new login has ended the old session, whose cookie then counts as absent.
        assert_eq!(is_known("GET").await, Some(expected != 200), "{headers}");
        assert_eq!(status(sessions.end_in_browser(&call).await), expected, "{headers}");
    }
}

#[tokio::test]
#[ignore = "run by `tests/run tokens`"]
async fn a_logout_ends_a_stream() {
    let app = accounts::app(&Db::test(dao::TABLES).await).unwrap();
    let ada = app.db.get(new_account(&app.db, "ada", "").await).await.unwrap();
    let tokens = app.sessions.start(&ada).await.unwrap();
    let client = AppsClient::from(testing::client(apps::server(app.clone())));
    let seconds = client.with_bearer(&tokens.access_token).get_seconds(None).await.unwrap();
    app.sessions.end(&tokens.refresh_token).await.unwrap();
    let last = seconds.take(120).collect::<Vec<_>>().await.pop().unwrap();
    assert_has(&last.unwrap_err().to_string(), &["401"]);
}
