//! Times many operations at two sizes, each beside plain code; see `tests/benches/README.md`.

mod calls;
pub mod domain;
mod measure;
mod servers;
pub mod svc;
mod tables;
mod with_doudou;
mod with_sqlx;

mod proto {
    tonic::include_proto!("ledgers.v1");
}
doudou_rt::include_service!(pub mod api, "svc");
doudou_rt::include_tables!(pub mod dao, "domain");

type Result<T, E = doudou_rt::BoxError> = std::result::Result<T, E>;

const PARTS: [&str; 5] = ["mysql", "mariadb", "postgres", "sqlite", "calls"];

#[tokio::main]
async fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    // The program starts itself with this argument.
    if let [flag, server, address] = &arguments[..]
        && flag == "--serve"
    {
        return servers::serve(server, address.parse()?).await;
    }

    // Any other argument selects the operations whose names begin with it.
    let (mut parts, names): (Vec<_>, Vec<_>) =
        arguments.iter().map(String::as_str).partition(|argument| PARTS.contains(argument));
    if parts.is_empty() {
        parts = PARTS.into();
    }
    let is_wanted =
        |name: &str| names.is_empty() || names.iter().any(|start| name.starts_with(start));
    for part in parts {
        match part {
            "calls" => calls::survey(&is_wanted).await?,
            database => tables::survey(database, &is_wanted).await?,
        }
    }
    Ok(())
}
