//! Commands that root runs must not give other users access to files or credentials.

use crate::sandbox::Sandbox;

/// Starts a voter in its own directory, and creates a token for `web1` in `/run/token`.
const START_VOTER: &str = "
hivemind init --name eu1 --config /srv/eu1/node.toml --data-dir /srv/eu1/data --listen 127.0.0.1:6660 --http-listen 127.0.0.1:0 >/dev/null
setsid hivemind-node --config /srv/eu1/node.toml >/dev/null 2>&1 &
for _ in $(seq 600); do
    hivemind --config /srv/eu1/node.toml token create --uses 2 > /run/token 2>/dev/null && break
    sleep 0.1
done
test -s /run/token";

#[test]
fn join_as_root_follows_no_symbolic_link_of_the_service_user() {
    let sandbox = Sandbox::with_package();
    sandbox.sh(START_VOTER);
    sandbox.sh("echo 'addresses = [\"10.0.0.1\"]' > /etc/hivemind/hosts.d/web1.toml; echo secret > /srv/file; chmod 600 /srv/file");
    let join = "hivemind join --name web1 --listen 127.0.0.1:6550 --token-file /run/token";
    sandbox.sh(join);
    let owners = "stat -c '%U %n' /etc/hivemind/hosts.d/web1.toml /etc/hivemind/node.toml; find /var/lib/hivemind ! -user hivemind";
    assert_eq!(
        sandbox.sh(owners),
        "root /etc/hivemind/hosts.d/web1.toml\nhivemind /etc/hivemind/node.toml\n",
        "existing files keep their owner"
    );

    // The service's user creates a link at the temporary name of the certificate, and root joins
    // again.
    let attack = "cd /var/lib/hivemind && rm certificate.pem /etc/hivemind/node.toml && ln -s /srv/file certificate.pem.tmp";
    sandbox.sh(&format!(
        "setpriv --reuid hivemind --regid hivemind --clear-groups sh -c '{attack}'"
    ));
    let output = sandbox.run(join);
    assert_eq!(
        sandbox.sh("cat /srv/file; stat -c %U /srv/file"),
        "secret\nroot\n",
        "{output:?}"
    );
    assert_eq!(output.status, 1, "{output:?}");
    sandbox.sh("kill $(cat /srv/eu1/data/lock)");
}

#[test]
fn join_as_root_uses_a_settings_file_that_the_service_can_read() {
    let sandbox = Sandbox::with_package();
    sandbox.sh(START_VOTER);
    let settings = "name = \"web1\"\\nlisten = \"127.0.0.1:6550\"\\n[roles.host]\\n";
    sandbox.sh(&format!(
        "printf '{settings}' > /etc/hivemind/node.toml; chmod 600 /etc/hivemind/node.toml; rmdir /etc/hivemind/hosts.d"
    ));
    let join = "hivemind join --token-file /run/token";
    let refused = sandbox.run(join);
    assert!(
        refused.status == 1 && refused.stderr.contains("/etc/hivemind/node.toml"),
        "{refused:?}"
    );
    sandbox.sh("chmod 644 /etc/hivemind/node.toml");
    sandbox.sh(join);
    let owners = "stat -c '%U %n' /etc/hivemind/node.toml /etc/hivemind/hosts.d; find /var/lib/hivemind ! -user hivemind";
    assert_eq!(
        sandbox.sh(owners),
        "root /etc/hivemind/node.toml\nhivemind /etc/hivemind/hosts.d\n"
    );

    // The refused attempt did not use the token, so it can admit the host once more.
    sandbox.sh(
        "hivemind --config /srv/eu1/node.toml evict web1 --keep-token --yes; rm -r /var/lib/hivemind",
    );
    sandbox.sh(join);
    assert_eq!(
        sandbox.sh(owners),
        "root /etc/hivemind/node.toml\nhivemind /etc/hivemind/hosts.d\n"
    );
    sandbox.sh("kill $(cat /srv/eu1/data/lock)");
}

/// Listens on the default HTTP port, and writes the head of the first request to `/tmp/received`.
const FAKE_SERVER: &str = r#"perl -MIO::Socket::IP -e '
    my $listener = IO::Socket::IP->new(Listen => 1, LocalHost => $ARGV[0], LocalPort => 6553) or die;
    open(my $received, ">", "/tmp/received") or die;
    $received->autoflush(1);
    print $received "listening\n";
    my $client = $listener->accept or die;
    while (<$client>) { print $received $_; last if /^\r?$/ }'"#;

#[test]
fn a_credential_is_not_sent_to_a_server_of_another_user() {
    let sandbox = Sandbox::with_package();
    sandbox.sh("echo hmc1-secret > /run/credential");
    for (user, address, is_sent) in [
        ("nobody", "::1", false),
        ("nobody", "127.0.0.1", false),
        ("root", "127.0.0.1", true),
    ] {
        let host_and_port = if address.contains(':') {
            "[::1]:6553"
        } else {
            "127.0.0.1:6553"
        };
        let script = format!("rm -f /tmp/received; setpriv --reuid {user} --regid nogroup --clear-groups -- {FAKE_SERVER} {address} >/dev/null 2>&1 & server=$!
            until grep -qs listening /tmp/received; do sleep 0.05; done
            hivemind --endpoint http://{host_and_port} --credential-file /run/credential members || true
            kill $server 2>/dev/null || true; cat /tmp/received");
        let output = sandbox.run(&script);
        assert_eq!(
            output.stdout.contains("hmc1-secret"),
            is_sent,
            "{user} at {address}: {output:?}"
        );
    }
}
