# shellcheck shell=bash
# Functions for the commands of the script, which run in the folder of the current host. In a TEXT, \n ends a line.

# The variable `config` names other settings than those of the host.
hivemind() {
    command hivemind --config "$PWD/${config:-node.toml}" "$@"
}

# render TEXT [OPTION...]: prints the result of a template.
render() {
    printf %b "$1" >template.j2
    hivemind watch --once --template template.j2 "${@:2}"
}

# host_file TEXT: prints how the tool reads a host file.
host_file() {
    printf %b "$1" >web9.toml
    hivemind check --each --json web9.toml
}

# publish NAME TEXT: gives the daemon a host file, which it never sees in part.
publish() {
    printf %b "$2" >new-file
    mv new-file "hosts.d/$1"
}

# setting NAME [TEXT]: prints a setting of a host without a daemon, whose node.toml has this text.
setting() {
    mkdir -p other
    printf 'data_dir = "%s"\n%b' "$PWD/other/data" "${2-}" >other/node.toml
    config=other/node.toml hivemind config --json "$1"
}

# login_server PORT: redirects to /login, which has status 401. It runs in the background, for at most two minutes.
login_server() {
    timeout 120 python3 -c '
import http.server, sys

class Pages(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response_only(401 if self.path == "/login" else 302)
        self.send_header("Location", "/login")
        self.end_headers()

http.server.HTTPServer(("127.0.0.1", int(sys.argv[1])), Pages).serve_forever()
' "$1" >/dev/null 2>&1 &
    curl -s --retry 6 --retry-connrefused "http://127.0.0.1:$1/"
}

# names PORT/PATH: prints the keys of a JSON object. In an answer itself, a further key would pass as a new field.
names() {
    curl -sf "http://127.0.0.1:$1" | jq -c keys
}
