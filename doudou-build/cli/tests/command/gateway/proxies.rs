//! Starts nginx and Traefik, and sends requests to them.

use std::io::{self, Write};
use std::net::TcpStream;
use std::time::Duration;
use std::{env, fs};

use crate::support::{Folder, Running};

/// Sends `METHOD PATH` as it is written.
pub(super) fn send(port: u16, line: &str, header: &str, body: &str) -> io::Result<TcpStream> {
    let mut stream = TcpStream::connect(("127.0.0.1", port))?;
    stream.set_read_timeout(Some(Duration::from_secs(120)))?;
    let kind = if body.starts_with('{') { "application/json" } else { "text/plain" };
    let head = format!("host: localhost\r\ncontent-type: {kind}\r\ncontent-length: {}", body.len());
    stream.write_all(format!("{line} HTTP/1.1\r\n{head}\r\n{header}\r\n\r\n{body}").as_bytes())?;
    Ok(stream)
}

/// Runs nginx with the file `routes.conf`.
pub(crate) fn start_nginx(folder: &Folder) -> Running {
    let temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
        .map(|kind| format!("{kind}_temp_path tmp;"))
        .concat();
    let http = format!("http {{ access_log off; {temporary} include routes.conf; }}");
    folder.write(
        "nginx.conf",
        &format!("daemon off; master_process off; pid pid; events {{}} {http}"),
    );
    let line = "PATH=\"$PATH:/usr/sbin\" nginx -e stderr -p \"$PWD\" -c nginx.conf";
    let checked = folder.run(0, &format!("{line} -t"));
    assert!(!checked.contains("[warn]"), "{checked}");
    folder.start(line)
}

/// Runs Traefik with the files in `routes`, or records a skip if it isn't installed.
pub(super) fn start_traefik(folder: &Folder, port: u16, options: &str) -> Option<Running> {
    if folder.run(0, "command -v traefik || true").is_empty() {
        let skips = env::var_os("DOUDOU_SKIPS").unwrap_or("/dev/stderr".into());
        let mut skips = fs::File::options().append(true).open(skips).unwrap();
        skips.write_all(b"gateway::running::traefik\tTraefik is not installed\n").unwrap();
        return None;
    }
    Some(folder.start(&format!(
        "traefik --global.checknewversion=false --global.sendanonymoususage=false {options} \
         --entrypoints.public.address=127.0.0.1:{port} --providers.file.directory=routes"
    )))
}
