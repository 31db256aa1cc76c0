//! A service beside go-sql-driver and Connector/J, in each combination of time zones.
//!
//! The service gets the other program's URL parameters. Both write a row, and both read all rows.
//! After a warning, the test follows its cure as a person would, until there is none.
#![expect(clippy::print_stdout, reason = "the service reports to the test on its output")]

use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{Child, Command, Stdio};
use std::time::SystemTime;

use chrono::{DateTime, Utc};
use doudou_db::{Db, Insert};
use doudou_orm_tests::moments_dao::moment;
use doudou_test_support::mysql_server::{self, Database};

use super::logged;

/// The variable that makes the test act as the service, which needs a process for its `TZ`.
const SERVICE: &str = "DOUDOU_ZONE_SERVICE";

const TABLE: &str = "CREATE TABLE moment (id int AUTO_INCREMENT PRIMARY KEY, \
    created datetime NOT NULL, stamped timestamp NOT NULL, \
    filled datetime NOT NULL DEFAULT now(), filled_stamp timestamp NOT NULL DEFAULT now())";

/// The global zone, and that of `init_connect`.
const SERVERS: [(&str, Option<&str>); 4] =
    [("+00:00", None), ("+08:00", None), ("-03:00", None), ("+00:00", Some("+09:00"))];

/// The `TZ` of the other program and of the service. A program west of the service, on a server in
/// the service's zone, leaves no sign; the manual says so.
const PROCESSES: [[&str; 2]; 4] = [
    ["UTC", "UTC"],
    ["Asia/Shanghai", "Asia/Shanghai"],
    ["America/Sao_Paulo", "America/Sao_Paulo"],
    ["Asia/Shanghai", "UTC"],
];

const GO: &[&str] = &[
    "",
    "loc=UTC",
    "loc=Local",
    "loc=Asia%2FShanghai",
    "time_zone=%27%2B08%3A00%27",
    "loc=Asia%2FShanghai&time_zone=%27%2B08%3A00%27",
    "loc=Asia%2FShanghai&time_zone=%27%2B00%3A00%27",
];

const JAVA: &[&str] = &[
    "",
    "serverTimezone=UTC",
    "serverTimezone=Asia/Shanghai",
    "serverTimezone=GMT%2B8",
    "connectionTimeZone=SERVER",
    "connectionTimeZone=%2B08:00&forceConnectionTimeZoneToSession=true",
];

/// A program of tests/tools/zones. It answers each line of its input with one line.
struct Other {
    child: Child,
    is_java: bool,
}

impl Other {
    fn start(client: &str, zone: &str) -> Self {
        let folder = std::env::var("DOUDOU_ZONE_CLIENTS").expect("run `tests/run --soak zones`");
        let is_java = client != "go";
        let mut command =
            Command::new(if is_java { "java".into() } else { format!("{folder}/go") });
        if is_java {
            command.args(["-cp", &format!("{folder}:{folder}/*"), "Client", client]);
        }
        let command = command.env("TZ", zone).stdin(Stdio::piped()).stdout(Stdio::piped());
        Self { child: command.spawn().unwrap(), is_java }
    }

    fn ask(&mut self, action: &str, url: &str) -> String {
        writeln!(self.child.stdin.as_mut().unwrap(), "{action} {url}").unwrap();
        let mut answer = String::new();
        BufReader::new(self.child.stdout.as_mut().unwrap()).read_line(&mut answer).unwrap();
        assert!(answer.ends_with('\n'), "the client has failed on {url}");
        answer
    }
}

impl Drop for Other {
    fn drop(&mut self) {
        drop(self.child.stdin.take());
        self.child.wait().unwrap();
    }
}

/// Starts as a service, writes a row, and prints the warnings and all times.
async fn serve() {
    let mut db = None;
    let log = logged(async {
        db = Some(Db::from_env().await?);
        Ok(())
    });
    let warning = log.await.lines().find(|line| line.contains("CONFIRMED")).map(str::to_owned);
    let db = db.unwrap();
    let now = DateTime::<Utc>::from(SystemTime::now());
    db.insert(Insert::new([moment::CREATED.set(now), moment::STAMPED.set(now)])).await.unwrap();
    let rows = db.list(moment::all().sort(moment::ID.asc())).await.unwrap();
    let times =
        rows.iter().flat_map(|row| [row.created, row.stamped, row.filled, row.filled_stamp]);
    println!("\nwarning {}", warning.unwrap_or_default());
    println!(
        "times {}",
        times.map(|time| time.timestamp().to_string()).collect::<Vec<_>>().join(" ")
    );
    println!("offset {}", db.time_zone().to_instant(now.naive_utc()).unwrap().offset());
    db.close().await;
}

/// Returns the hours by which each of some Unix times is off.
fn hours_off(times: &str) -> Vec<i64> {
    let now = DateTime::<Utc>::from(SystemTime::now()).timestamp();
    let hours = |time: &str| (time.parse::<i64>().unwrap() - now + 1800).div_euclid(3600);
    times.split_whitespace().map(hours).collect()
}

/// The settings of one combination, which the cures change.
#[derive(Debug, Clone)]
struct Cell {
    others_parameters: String,
    parameters: String,
    process: &'static str,
    variable: String,
    confirmed: String,
}

/// The result of one start of both programs.
#[derive(Debug)]
struct Round {
    warning: String,
    /// The hours by which each program reads each time wrongly.
    others_errors: Vec<i64>,
    errors: Vec<i64>,
    /// The offsets of the service's zone, of the other program's values, and of its session.
    own: String,
    stored: String,
    session: String,
}

impl Round {
    fn is_right(&self) -> bool {
        self.errors.iter().chain(&self.others_errors).all(|hours| *hours == 0)
    }
}

impl Cell {
    /// `account` is the URL of an account without an administrator's rights.
    async fn run(&self, other: &mut Other, database: &Database, account: &str) -> Round {
        let (login, place) = account["mysql://".len()..].split_once('@').unwrap();
        let (user, password) = login.split_once(':').unwrap();
        let jdbc = |parameters| {
            format!("jdbc:mysql://{place}?user={user}&password={password}&{parameters}")
        };
        let (others_url, url) = if other.is_java {
            (jdbc(&self.others_parameters), jdbc(&self.parameters))
        } else {
            let address = place.replace('/', ")/");
            let dsn =
                format!("{user}:p@ss w/rd@tcp({address}?parseTime=true&{}", self.others_parameters);
            (dsn, format!("{account}?{}", self.parameters))
        };
        database.run("DELETE FROM moment").await.unwrap();
        other.ask("write", &others_url);
        let offset = async |column| {
            let hours = format!("round(timestampdiff(MINUTE, utc_timestamp(), {column}) / 60)");
            let hours = database.column(&format!("SELECT {hours} FROM moment")).await.remove(0);
            format!("{:+03}:00", hours.parse::<i32>().unwrap())
        };
        let stored = offset("created").await;
        let session = offset("filled").await;
        let output = Command::new(std::env::current_exe().unwrap())
            .args(["--ignored", "--nocapture", "zones::drivers::"])
            .envs([(SERVICE, "1"), ("TZ", self.process), ("DATABASE_URL", &url)])
            .envs([("DB_TIME_ZONE", &self.variable), ("DB_TIME_ZONE_CONFIRMED", &self.confirmed)])
            .output()
            .unwrap();
        assert!(output.status.success(), "{self:?}: {}", String::from_utf8_lossy(&output.stderr));
        let output = String::from_utf8(output.stdout).unwrap();
        let line =
            |start| output.lines().find_map(|line| line.strip_prefix(start)).unwrap().to_owned();
        let warning = line("warning ");
        let errors = hours_off(&line("times "));
        let own = line("offset ");
        let others_errors = hours_off(&other.ask("read", &others_url));
        Round { warning, others_errors, errors, own, stored, session }
    }

    /// Follows the cure whose condition describes the other program. `usual` is the server's clock.
    async fn cure(&mut self, round: &Round, usual: &str, is_java: bool, database: &Database) {
        let Round { warning, own, stored, session, .. } = round;
        let between = |start, end| Some(warning.split_once(start)?.1.split_once(end)?.0);
        let set = |parameters: &mut String, name: &str, new: String| {
            let kept = parameters
                .split('&')
                .filter(|parameter| !parameter.starts_with(name))
                .chain([&*new]);
            *parameters = kept.collect::<Vec<_>>().join("&");
        };
        if let Some(added) = between("dd `", "` to the URL") {
            self.parameters += &format!("&{added}");
        } else if let Some(zone) = between("all programs `time_zone=", "`") {
            let parameter = format!("time_zone={zone}");
            let others =
                if is_java { format!("sessionVariables={parameter}") } else { parameter.clone() };
            set(&mut self.parameters, "time_zone", parameter);
            set(&mut self.others_parameters, "time_zone", others);
        } else if stored == own && session == own {
            between("DB_TIME_ZONE_CONFIRMED=", ". ").unwrap().clone_into(&mut self.confirmed);
        } else if let Some(rest) = between("as `loc=ZONE", "`") {
            self.parameters = format!("loc={stored}{rest}");
            self.variable = String::new();
        } else if stored != own {
            let of_server = between("(DB_TIME_ZONE=", " ").filter(|_| stored == usual);
            of_server.unwrap_or(stored).clone_into(&mut self.variable);
            for name in between("and remove `", "` from the URL").unwrap_or("?").split("` and `") {
                set(&mut self.parameters, name, String::new());
            }
        } else if let Some(declaration) = between("declare the zone as `", "`") {
            declaration.clone_into(&mut self.parameters);
        } else {
            assert!(warning.contains("give the server that zone"), "{round:?}");
            database.run(&format!("SET GLOBAL time_zone = '{own}'")).await.unwrap();
        }
    }
}

#[tokio::test]
#[ignore = "needs Go and Java; `tests/run --soak zones` runs it"]
async fn both_programs_read_the_same_times_or_a_warning_has_the_cure() {
    if std::env::var_os(SERVICE).is_some() {
        return serve().await;
    }
    let server = Box::leak(Box::new(mysql_server::private_mysql("-drivers", &[])));
    let database = server.database("drivers").await;
    database.run(TABLE).await.unwrap();
    let account = database.account(&format!("GRANT ALL ON {}.* TO {{}}", database.name)).await;
    let mut cells = 0;
    let mut warned = 0;
    let mut cured = 0;
    for [others_process, process] in PROCESSES {
        // Connector/J never converts a `LocalDateTime`, so such a program runs in the server's zone.
        for (client, all) in [("go", GO), ("Timestamp", JAVA), ("LocalDateTime", &JAVA[..2])] {
            let mut other = Other::start(client, others_process);
            for ((global, init), parameters) in
                SERVERS.iter().flat_map(|server| all.iter().map(move |own| (server, own)))
            {
                let usual = init.unwrap_or(global);
                let init = init.map_or_default(|zone| format!("SET time_zone = '{zone}'"));
                let set_up =
                    format!("SET GLOBAL time_zone = '{global}', GLOBAL init_connect = \"{init}\"");
                database.run(&set_up).await.unwrap();
                let mut cell = Cell {
                    others_parameters: (*parameters).to_owned(),
                    parameters: (*parameters).to_owned(),
                    process,
                    variable: String::new(),
                    confirmed: String::new(),
                };
                let mut round = cell.run(&mut other, &database, &account.url).await;
                if client == "LocalDateTime" && round.stored != usual {
                    continue;
                }
                let mut story =
                    format!("{client} in {others_process}, {set_up}\n{cell:?}\n{round:?}");
                let is_needless =
                    round.is_right() && round.stored == usual && !round.warning.is_empty();
                assert!(!is_needless, "a needless warning: {story}");
                cells += 1;
                warned += usize::from(!round.warning.is_empty());
                cured += usize::from(round.errors != round.others_errors);
                for cures in 0.. {
                    if round.warning.is_empty() {
                        break;
                    }
                    assert!(cures < 4, "the warnings don't end: {story}");
                    cell.cure(&round, usual, other.is_java, &database).await;
                    round = cell.run(&mut other, &database, &account.url).await;
                    story += &format!("\n{cell:?}\n{round:?}");
                    assert_eq!(round.errors, round.others_errors, "a wrong cure: {story}");
                }
                assert!(round.is_right(), "wrong times without a warning: {story}");
            }
        }
    }
    println!(
        "{cells} combinations, {warned} with a warning, {cured} with different times before its cure"
    );
}
