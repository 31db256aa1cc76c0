//! A proxy that stands for a network between a service and its database.

use std::io::{self, Read as _, Write as _};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::mpsc;
use std::thread::{sleep, spawn};
use std::time::{Duration, Instant};

/// The time that each round trip takes longer. Threads keep it, since tokio's timers are too coarse.
const ADDED_LATENCY: Duration = Duration::from_millis(1);

/// Returns an address that leads to `target`.
pub fn before(target: &str) -> io::Result<String> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let address = listener.local_addr()?.to_string();
    let target = target.to_owned();
    spawn(move || listener.incoming().try_for_each(|client| join(client?, &target)));
    Ok(address)
}

fn join(mut client: TcpStream, target: &str) -> io::Result<()> {
    let mut server = TcpStream::connect(target)?;
    client.set_nodelay(true).and(server.set_nodelay(true))?;
    let mut answers = (server.try_clone()?, client.try_clone()?);
    spawn(move || io::copy(&mut answers.0, &mut answers.1));
    let (sender, in_flight) = mpsc::channel();
    spawn(move || {
        let mut buffer = vec![0; 1 << 16];
        while let Ok(count @ 1..) = client.read(&mut buffer) {
            let _ = sender.send((Instant::now(), buffer[..count].to_vec()));
        }
    });
    spawn(move || {
        for (sent, bytes) in in_flight {
            sleep(ADDED_LATENCY.saturating_sub(sent.elapsed()));
            server.write_all(&bytes)?;
        }
        server.shutdown(Shutdown::Both)
    });
    Ok(())
}
