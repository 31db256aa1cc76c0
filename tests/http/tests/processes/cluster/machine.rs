//! Machines made of Linux namespaces, each with its own network, host name and `/etc/hosts`.

use std::process::{Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use doudou_test_support::program::{self, Program, WAIT_TIMEOUT};

const PATH: (&str, &str) = ("PATH", "/usr/sbin:/usr/bin:/sbin:/bin");

/// The process that holds the namespaces.
pub(crate) struct Machine(Program);

impl Machine {
    /// Creates two machines whose `eth0` interfaces are linked and have no address. Reports the
    /// test as skipped and returns `None` where namespaces are unavailable.
    pub(crate) fn pair(names: [&str; 2]) -> Option<[Self; 2]> {
        let trial = "ip link add type veth && mount --bind /etc/hosts /etc/nsswitch.conf";
        let trial =
            Command::new("unshare").args(["-rnmu", "sh", "-c", trial]).envs([PATH]).output();
        if !trial.is_ok_and(|output| output.status.success()) {
            doudou_test_support::skip("network namespaces are unavailable");
            return None;
        }
        let a = Self::create(Command::new("unshare").arg("-r"), names[0]);
        let b = Self::create(&mut a.command("unshare"), names[1]);
        a.run(&format!("ip link add eth0 up type veth peer name eth0 netns {}", b.0.id()));
        b.run("ip link set eth0 up");
        Some([a, b])
    }

    fn create(unshare: &mut Command, name: &str) -> Self {
        let home = program::home(env!("CARGO_TARGET_TMPDIR"), "machine");
        let script = format!(
            "cd \"$HOME\"; hostname {name}; ip link set lo up
             echo 127.0.0.1 localhost > hosts; echo hosts: files > nsswitch.conf; : > resolv.conf
             for file in hosts nsswitch.conf resolv.conf; do mount --bind $file /etc/$file; done
             echo ready; exec cat"
        );
        unshare.args(["-nmu", "sh", "-ec", &script]).stdin(Stdio::piped());
        let mut holder =
            program::start(unshare, home.clone(), [PATH, ("HOME", home.to_str().unwrap())]);
        holder.wait_for_log("ready");
        Self(holder)
    }

    /// Returns a command that runs in the folder with the machine's `hosts` and `nsswitch.conf`.
    fn command(&self, program: &str) -> Command {
        let mut command = Command::new("nsenter");
        command.args(["-t", &self.0.id().to_string(), "--preserve-credentials"]);
        command.args(["-U", "-n", "-m", "-u", "-w", program]).envs([PATH]);
        command
    }

    #[track_caller]
    pub(crate) fn run(&self, script: &str) {
        let output = self.command("sh").args(["-ec", script]).output().unwrap();
        assert!(output.status.success(), "{script}: {output:?}");
    }

    /// Starts a node with the defaults of production, without a key, and with the given `NAME=value` words.
    pub(crate) fn node(&self, settings: &str) -> Program {
        let mut node = self.spawn(settings);
        node.wait_for_log(" started in ");
        node
    }

    /// Like [`node`](Self::node), without waiting for the start.
    pub(crate) fn spawn(&self, settings: &str) -> Program {
        let settings = settings.split_whitespace().map(|word| word.split_once('=').unwrap());
        program::start(
            &mut self.command(env!("CARGO_BIN_EXE_cluster-node")),
            program::home(env!("CARGO_TARGET_TMPDIR"), "cluster"),
            [PATH, ("GDD_MODE", "micro"), ("GDD_ENV", "prod"), ("GDD_MEM_UNENCRYPTED", "on")]
                .into_iter()
                .chain(settings),
        )
    }
}

/// Waits until each node would call exactly these hosts.
#[track_caller]
pub(crate) fn find(nodes: &[Program], hosts: &[&str]) {
    let urls: Vec<_> = hosts.iter().map(|host| format!("http://{host}:6060")).collect();
    let expected = urls.join(" ");
    let start = Instant::now();
    for node in nodes {
        while node.log().lines().rev().find_map(|line| line.strip_prefix("endpoints: "))
            != Some(&expected)
        {
            assert!(start.elapsed() < WAIT_TIMEOUT, "the endpoints never become {hosts:?}");
            thread::sleep(Duration::from_millis(20));
        }
    }
}
