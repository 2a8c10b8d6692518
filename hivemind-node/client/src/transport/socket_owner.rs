//! Finds the user behind a loopback port. Any user of the machine can listen on a free port.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::{fs, io};

use hivemind_base::net::{TcpSocket, canonical, tcp_sockets};

/// The user ids at the server's end of a loopback connection: of the listener, and of the accepted
/// connection.
///
/// # Errors
/// The sockets cannot be listed, or there is no listener.
pub(crate) fn users_of_server(client: SocketAddr, server: SocketAddr) -> io::Result<BTreeSet<u32>> {
    let sockets = tcp_sockets(|socket| socket.local.port() == server.port())?;
    let users = find_users(&sockets, canonical(client), canonical(server));
    users.ok_or_else(|| io::Error::new(io::ErrorKind::NotFound, "the listener is gone"))
}

/// The user that runs the installed daemon.
const DAEMON_USER: &str = "hivemind";

/// The id of the user that runs the installed daemon, if the package is installed.
pub(crate) fn daemon_user() -> Option<u32> {
    daemon_user_and_group().map(|(user, _)| user)
}

/// The ids of the daemon's user and its group. The package creates them in `/etc/passwd`.
pub fn daemon_user_and_group() -> Option<(u32, u32)> {
    find_user_and_group(&fs::read_to_string("/etc/passwd").ok()?)
}

fn find_user_and_group(passwd: &str) -> Option<(u32, u32)> {
    let line = passwd
        .lines()
        .map(|line| line.split(':').collect::<Vec<_>>())
        .find(|fields| fields.first() == Some(&DAEMON_USER))?;
    match line[..] {
        [_, _, user, group, ..] => Some((user.parse().ok()?, group.parse().ok()?)),
        _ => None,
    }
}

/// Returns both users, because a different process may listen now. For the kernel, a connection
/// belongs to root until it is accepted.
fn find_users(
    sockets: &[TcpSocket],
    client: SocketAddr,
    server: SocketAddr,
) -> Option<BTreeSet<u32>> {
    let listener_at = |ip: IpAddr| {
        sockets.iter().find(move |socket| {
            socket.state == TcpSocket::LISTEN && socket.local == SocketAddr::new(ip, server.port())
        })
    };
    // The kernel prefers a listener on the exact address. A listener on [::] may accept IPv4 too.
    let wildcards = [Ipv4Addr::UNSPECIFIED.into(), Ipv6Addr::UNSPECIFIED.into()];
    let wildcards = if server.is_ipv4() {
        &wildcards[..]
    } else {
        &wildcards[1..]
    };
    let listener =
        listener_at(server.ip()).or_else(|| wildcards.iter().find_map(|ip| listener_at(*ip)))?;
    let accepted = sockets.iter().filter(|socket| {
        socket.state == TcpSocket::ESTABLISHED && socket.local == server && socket.remote == client
    });
    Some(
        accepted
            .chain([listener])
            .map(|socket| socket.user)
            .collect(),
    )
}

#[cfg(test)]
mod tests {
    use std::net::{TcpListener, TcpStream};

    use hivemind_base::net::with_ipv4_fallback;

    use super::*;

    /// User 998 runs the node on 127.0.0.1:6553. User 65534 listens on [::1]:6553, and on port 80
    /// of all IPv6 addresses.
    fn sockets() -> [TcpSocket; 5] {
        [
            ("127.0.0.1:6553", "0.0.0.0:0", TcpSocket::LISTEN, 998),
            (
                "127.0.0.1:6553",
                "127.0.0.1:49152",
                TcpSocket::ESTABLISHED,
                0,
            ),
            (
                "127.0.0.1:6553",
                "127.0.0.1:49153",
                TcpSocket::ESTABLISHED,
                65534,
            ),
            ("[::1]:6553", "[::]:0", TcpSocket::LISTEN, 65534),
            ("[::]:80", "[::]:0", TcpSocket::LISTEN, 65534),
        ]
        .map(|(local, remote, state, user)| TcpSocket {
            local: local.parse().unwrap(),
            remote: remote.parse().unwrap(),
            state,
            send_queue: 0,
            user,
            inode: 0,
        })
    }

    #[test]
    fn only_the_exact_user_name_matches() {
        let passwd = "root:x:0:0:root:/root:/bin/sh\nhivemind2:x:7:7::/:/bin/sh\nhivemind:x:998:997:node:/var/lib/hivemind:/usr/sbin/nologin\n";
        assert_eq!(find_user_and_group(passwd), Some((998, 997)));
        assert_eq!(find_user_and_group("hivemind:x:998\n"), None);
        assert_eq!(find_user_and_group("hivemind:x:-1:none:a:b:c\n"), None);
        assert_eq!(find_user_and_group(""), None);
    }

    #[test]
    fn the_listener_is_found_for_the_right_address_family() {
        let sockets = sockets();
        let users = |client: &str, server: &str| {
            find_users(&sockets, client.parse().unwrap(), server.parse().unwrap())
                .map(|users| users.into_iter().collect::<Vec<_>>())
        };
        assert_eq!(
            users("127.0.0.1:49152", "127.0.0.1:6553"),
            Some(vec![0, 998]),
            "not accepted yet"
        );
        assert_eq!(users("[::1]:49152", "[::1]:6553"), Some(vec![65534]));
        assert_eq!(
            users("127.0.0.1:49153", "127.0.0.1:6553"),
            Some(vec![998, 65534]),
            "accepted by user 65534, but now user 998 listens"
        );
        assert_eq!(users("127.0.0.1:49152", "127.0.0.1:80"), Some(vec![65534]));
        assert_eq!(users("127.0.0.1:49152", "127.0.0.1:81"), None);
    }

    #[test]
    fn the_kernel_reports_this_user_for_sockets_of_this_test() {
        for address in ["127.0.0.1:0", "[::1]:0", "[::]:0"] {
            let address = with_ipv4_fallback(address.parse().unwrap());
            let listener = TcpListener::bind(address).unwrap();
            let port = listener.local_addr().unwrap().port();
            let ip = if address.ip().is_loopback() {
                address.ip()
            } else {
                Ipv4Addr::LOCALHOST.into()
            };
            let client = TcpStream::connect((ip, port)).unwrap();
            let _accepted = listener.accept().unwrap();
            let users =
                users_of_server(client.local_addr().unwrap(), client.peer_addr().unwrap()).unwrap();
            assert_eq!(
                users,
                BTreeSet::from([rustix::process::geteuid().as_raw()]),
                "{address}"
            );
        }
    }
}
