// hivemind-lite --demo, the tool, and headless Chromium. HIVEMIND_PROGRAMS names the folder of the program; the default is target/debug.

import { execFile, spawn } from "node:child_process";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { createServer } from "node:net";
import { tmpdir, userInfo } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { symlink } from "node:fs/promises";

export const ROOT = resolve(new URL(".", import.meta.url).pathname, "../../..");
export const library = createRequire(join(ROOT, "target/npm/"));
export const TIMEOUT_MS = 90_000;

/** The first match in the output of a process. */
function printed(child, pattern) {
  return new Promise((found, failed) => {
    let text = "";
    child.stdout.on("data", (chunk) => pattern.test((text += chunk)) && found(pattern.exec(text)));
    child.on("exit", () => failed(new Error(`${pattern} is missing in: ${text}`)));
  });
}

/** Polls a condition. An error counts as false. */
export async function until(condition) {
  const limit = AbortSignal.timeout(TIMEOUT_MS);
  while (!(await condition().catch(() => false))) await sleep(100, undefined, { signal: limit });
}

async function freeUdpAddress() {
  const socket = createSocket("udp4").bind(0, "127.0.0.1");
  await once(socket, "listening");
  const { port } = socket.address();
  await once(socket.close(), "close");
  return `127.0.0.1:${port}`;
}

async function freeTcpAddress() {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address();
  await once(server.close(), "close");
  return `127.0.0.1:${port}`;
}

export function launchBrowser() {
  const executablePath = process.env.PATH.split(":")
    .map((one) => join(one, "chromium"))
    .find(existsSync);
  return library("playwright-core").chromium.launch({ executablePath, args: ["--disable-gpu", "--no-proxy-server"] });
}

export async function start() {
  const folder = mkdtempSync(join(tmpdir(), "console-"));
  const [program, toolPath] = [
    resolve(ROOT, process.env.HIVEMIND_PROGRAMS ?? "target/debug", "hivemind-lite"),
    join(folder, "hivemind-tool"),
  ];
  const daemonPath = join(folder, "hivemind-node");
  await symlink(program, toolPath);
  await symlink(program, daemonPath);
  const [env, children] = [{ PATH: process.env.PATH, HOME: folder, XDG_RUNTIME_DIR: folder }, []];
  const run = (path, ...args) => children[children.push(spawn(path, args, { env, stdio: ["pipe", "pipe", "ignore"] })) - 1];
  process.on("exit", () => children.forEach((child) => child.kill()));
  const lite = run(program, "--demo", "--dns-listen", "127.0.0.1:0", "--http-listen", "127.0.0.1:0");
  const [, url, webServer] = await printed(lite, /voter1 serves (\S+).*POST (\S+)fail/s);
  const browser = await launchBrowser();
  const errors = [];
  return {
    url,
    webServer,
    folder,
    errors,
    type: (line) => lite.stdin.write(`${line}\n`),
    tool: async (...args) => (await promisify(execFile)(toolPath, args, { env })).stdout.trim(),
    /** Starts `hivemind ui`, and gives its link. */
    ui: async (...args) => (await printed(run(toolPath, "ui", "--no-browser", ...args), /(http\S+)\n/))[1],
    /** Runs `init` or `join`, and starts a daemon outside of lite. It has the tokens and settings that the nodes of lite lack. */
    async daemon(name, ...command) {
      const config = ["--config", join(folder, `${name}.toml`)];
      const tool = (...args) => this.tool(...config, ...args);
      const address = await freeUdpAddress();
      const network = ["--listen", address, "--address", address, "--http-listen", "127.0.0.1:0"];
      await tool(...command, "--name", name, "--data-dir", join(folder, name), ...network);
      const child = run(daemonPath, ...config);
      await until(async () => JSON.parse(await tool("--json", "status")).phase === "member");
      return { tool, ui: () => this.ui(...config), kill: () => child.kill("SIGKILL") };
    },
    /** Starts an nginx on loopback. Gives its URL, and the options with which a daemon configures it. */
    async nginx() {
      const prefix = mkdtempSync(join(folder, "nginx-"));
      const [mainFile, pidFile] = [join(prefix, "nginx.conf"), join(prefix, "nginx.pid")];
      const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((kind) => `${kind}_temp_path ${join(prefix, kind)};`);
      mkdirSync(join(prefix, "conf.d"));
      // The workers must reach the daemon's socket in this private directory.
      const lines = [
        `user ${userInfo().username};`,
        "daemon off;",
        `pid ${pidFile};`,
        `error_log ${join(prefix, "error.log")};`,
        "events {}",
      ];
      writeFileSync(mainFile, [...lines, "http {", "access_log off;", ...paths, "include conf.d/*.conf;", "}"].join("\n"));
      run("/usr/sbin/nginx", "-p", prefix, "-c", mainFile);
      await until(async () => existsSync(pidFile));
      const settings = {
        direct: true,
        listen: await freeTcpAddress(),
        listen_tls: await freeTcpAddress(),
        main_file: mainFile,
        config: join(prefix, "conf.d/hivemind.conf"),
        ...Object.fromEntries(["certificates", "includes", "webroot"].map((name) => [name, join(prefix, name)])),
      };
      const options = Object.entries(settings).flatMap(([name, value]) => ["--set", `roles.nginx.${name}=${value}`]);
      return { url: `http://${settings.listen}/`, options };
    },
    /** Starts Pebble, a test CA, which accepts each challenge without a request. Gives the options of `acme enable` for it. */
    async pebble() {
      const [certificate, privateKey, config] = ["pebble.pem", "pebble.key", "pebble.json"].map((name) => join(folder, name));
      const extensions = ["-addext", "subjectAltName=IP:127.0.0.1", "-addext", "basicConstraints=CA:false"];
      const request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=pebble".split(" ");
      await promisify(execFile)("openssl", [...request, ...extensions, "-out", certificate, "-keyout", privateKey]);
      const listenAddress = await freeTcpAddress();
      writeFileSync(config, JSON.stringify({ pebble: { listenAddress, certificate, privateKey } }));
      const child = run("env", "PEBBLE_VA_ALWAYS_VALID=1", "PEBBLE_VA_NOSLEEP=1", "PEBBLE_WFE_NONCEREJECT=0", "pebble", "-config", config);
      await printed(child, /ACME directory available/);
      return ["--directory", `https://${listenAddress}/dir`, "--directory-ca", certificate];
    },
    /** Writes without a credential. */
    async send(method, path, content) {
      const response = await fetch(url + path, { method, headers: { "content-type": "application/json" }, body: JSON.stringify(content) });
      if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
      return response.json();
    },
    /** A tab in a browser profile of its own. */
    async open(address, options = {}) {
      const context = await browser.newContext({ viewport: { width: 1360, height: 860 }, ...options });
      context.setDefaultTimeout(TIMEOUT_MS);
      context.on("weberror", (error) => errors.push(error.error().stack));
      context.on("console", (message) => /Content Security|Trusted/.test(message.text()) && errors.push(message.text()));
      const page = await context.newPage();
      await page.goto(new URL(address, url).href);
      return page;
    },
    async stop() {
      await browser.close();
      await Promise.all(children.filter((child) => child.kill()).map((child) => once(child, "exit")));
      rmSync(folder, { recursive: true, force: true });
    },
  };
}

/** Goes to a view without a reload, and waits until it has its data. */
export async function visit(page, view) {
  await page.evaluate(
    (hash) =>
      location.hash === hash ||
      new Promise((done) => {
        addEventListener("hashchange", () => done(), { once: true });
        location.hash = hash;
      }),
    `#/${view}`,
  );
  await page.locator("main:has(h1):not(:has(p[aria-busy]))").waitFor();
}

/** One view of each kind in the demo. */
export const views = (run) => [
  "overview",
  "timeline",
  "services",
  "services?name=web",
  "routes",
  "hosts",
  "hosts?name=web1",
  "keys?name=settings/colour",
  "applications",
  "applications?name=shop",
  "streams",
  "streams?name=orders&consumer=billing",
  "runs",
  `runs?name=${run}`,
  "logs",
  "access",
];

/** Sends a run, and gives its id. */
export async function sendRun(cluster, hosts, script) {
  await cluster.tool("run", "--detach", "--on", hosts, "--", "sh", "-c", script);
  return (await cluster.send("GET", "api/v1/runs")).runs[0].id;
}
