// The console in headless Chromium, against hivemind-lite. The tests share the cluster, and run one after the other.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { createServer as createHttpServer, get } from "node:http";
import { createServer } from "node:net";
import { userInfo } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { library, sendRun, start, until, views, visit } from "./fixture.mjs";

const cluster = await start();
const { tool, send } = cluster;
after(cluster.stop);

const button = (place, name) => place.getByRole("button", { name, exact: true });
const see = (place, text) => place.getByText(text).first().waitFor();
const row = (page, text) => page.getByRole("row").filter({ hasText: text });
const region = (page, name) => page.getByRole("region", { name, exact: true });
const column = (place, name) => place.locator(`td[data-label="${name}"]`).allInnerTexts();

/** Presses a button, and agrees to its question. */
async function confirm(page, place, name) {
  await button(place, name).click();
  await button(page.getByRole("dialog"), name).click();
}

/** Checks the current view in light, and in dark on a phone. */
async function checkAccessibility(page, view) {
  if (await page.evaluate(() => !window.axe)) await page.evaluate(library("axe-core").source);
  for (const [colorScheme, width] of [
    ["light", 1360],
    ["dark", 390],
  ]) {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize({ width, height: 860 });
    const { violations } = await page.evaluate(() => window.axe.run({ resultTypes: ["violations"], preload: false }));
    const serious = violations.filter(({ impact }) => ["serious", "critical"].includes(impact));
    assert.deepEqual(
      serious.map(({ id, nodes }) => [id, nodes[0].html, nodes[0].failureSummary]),
      [],
      `${view}, ${colorScheme}`,
    );
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${view} is too wide`);
  }
}

/** A test with a tab. Without an address, the tab has the rights of the tool. */
function story(name, address, body) {
  test(name, async () => {
    const page = await cluster.open(address || (await cluster.ui()));
    try {
      await page.locator("h1").waitFor();
      await body(page);
      assert.deepEqual(cluster.errors.splice(0), []);
    } catch (error) {
      console.log(page.url(), await page.locator("body").innerText(), cluster.errors);
      throw error;
    } finally {
      await page.context().close();
    }
  });
}

story("killed hosts and their services stay, and turn red without a reload", "#/hosts?name=web2", async (page) => {
  const overview = await cluster.open("#/overview");
  const service = await cluster.open("#/services?name=web");
  await overview.locator(".cell.good", { hasText: "web2" }).waitFor();
  await see(service, "3 of 3 healthy");
  await see(service, "web.service.hive");
  const { addresses } = await send("GET", "api/v1/members/web2");
  await confirm(page, page, "Kill");
  cluster.type("kill db1");
  // This group has only hosts whose membership has ended.
  await overview.locator(".group:has(h3:text-is('Down')) .cell.bad").nth(1).waitFor();
  await see(overview.locator(".tile.bad"), "0 of 2");
  await see(row(overview, "0 of 1").locator(".bad"), "down");
  await see(service, "2 of 3 healthy");
  await see(row(service, "web2").locator(".bad"), "down");

  await page.reload();
  await see(page, "This host is down");
  await see(page.locator(".failure"), "web2 is down");
  await see(page.locator(".failure"), "is down with its host");
  assert.doesNotMatch(await page.locator(".entries").innerText(), /is gone|does not answer|is absent|restart/);
  await see(page.locator("dl"), addresses[0]);
  await see(page.locator("dl"), /^\d+\.\d+\.\d+$/);
  await see(page.locator("dl .chip"), "host");
  await see(row(page, "127.0.1.2").locator(".bad"), "down");
  await see(page.locator("pre"), "127.0.1.2");
  await visit(overview, "services");
  await see(row(overview, "db.service.hive").locator(".bad"), "down");
  await overview.keyboard.press("/");
  await overview.keyboard.type("db");
  await overview.getByRole("link", { name: "db1 down host" }).locator(".bad").waitFor();
  await overview.getByRole("link", { name: "db down, 0 of 1 service" }).locator(".bad").waitFor();

  await button(page, "Start").click();
  cluster.type("start db1");
  await see(row(service, "web2"), "passing");
  await see(overview.locator("tr", { hasText: "db.service.hive" }), "1 of 1");
  await Promise.all([overview.close(), service.close()]);
});

story("a crash is one row that says that the host is down, whichever of its entries is the newest", "#/logs", async (page) => {
  const [silent, down, back] = ["web2 does not answer", "web2 is down", "web2 answers again"];
  const shownOf = (newestFirst) => {
    const timeline = newestFirst.map((text, age) => ({
      id: String(9 - age),
      time_ms: 9 - age,
      kind: "member",
      host: "web2",
      failure: text !== back,
      text,
    }));
    return page.evaluate(async (entries) => {
      const { entryList } = await import("/console/parts/entries.js");
      return JSON.stringify(entryList({ entries, missing: [] })).match(/web2 [a-z ]+/g);
    }, timeline);
  };
  assert.deepEqual(await shownOf([down, silent]), [down]);
  assert.deepEqual(await shownOf([silent, down]), [down]);
  assert.deepEqual(await shownOf([silent]), [silent]);
  assert.deepEqual(await shownOf([silent, back, down]), [silent, back, down]);
});

test("a host shows its version, labels and last contact, and its removal keeps the join token", async (t) => {
  const dns = [
    "--roles",
    "dns_processor",
    "--set",
    "roles.dns_processor.zones=corp.test.",
    "--set",
    "roles.dns_processor.listen=127.0.0.1:0",
  ];
  const voter = await cluster.daemon("eu1", "init", ...dns, "--set", "labels=rack=a70");
  t.after(voter.kill);
  const { token } = JSON.parse(await voter.tool("--json", "token", "create", "--label", "fleet", "--ephemeral", "--uses", "5"));
  const host = await cluster.daemon("edge1", "join", token, "--set", "labels=rack=a7");
  t.after(host.kill);
  await host.tool("service", "create", "My.Shop", "--port", "80");
  const { version } = await send("GET", "api/v1/status");
  const page = await cluster.open(await voter.ui());
  t.after(() => page.context().close());

  await button(page, "Search /").click();
  await page.keyboard.type("rack=a7");
  await page.getByRole("dialog").getByRole("link", { name: "edge1" }).click();
  await page.getByRole("link", { name: "my-shop", exact: true }).click();
  await see(page, /^my-shop.service.corp.test$/);
  await visit(page, "hosts?search=rack=a7");
  await see(row(page, "eu1"), version);
  await see(row(page, "edge1"), /^now$/);
  await see(row(page, "edge1"), "ephemeral");
  await page.getByRole("link", { name: "rack=a7", exact: true }).click();
  await see(page, "Hosts with the label rack=a7");
  await row(page, "edge1").waitFor();
  assert.deepEqual(await column(page, "Host"), ["edge1"]);

  const ofHost = await cluster.open(await host.ui());
  await see(ofHost.locator(".user"), "edge1");
  for (const view of ["logs", "runs", "runs?name=1.1"]) {
    await visit(ofHost, view);
    await see(ofHost, "the Unix socket of a voter");
  }
  await ofHost.context().close();

  host.kill();
  await row(page, "edge1").locator("time").waitFor();
  await button(page, "Drain host").waitFor({ state: "detached" });
  await see(row(page, "edge1"), version);
  await confirm(page, page, "Remove host");
  await see(page, "No host matches");
  await visit(page, "access");
  await see(row(page, "fleet"), "ephemeral");
  assert.deepEqual(await column(row(page, "fleet"), "Uses left"), ["5"], "an ephemeral token gets the place back");
  assert.doesNotMatch(await voter.tool("members", "--all"), /edge1/);
  await confirm(page, row(page, "fleet"), "Revoke");
  await row(page, "fleet").waitFor({ state: "detached" });
  assert.doesNotMatch(await voter.tool("token", "list"), /fleet/);
  assert.deepEqual(cluster.errors, []);
});

story("neither the version nor the zone of a host is guessed", "#/logs", async (page) => {
  const hosts = [{ name: "dns1", reachable: true, roles: ["dns_processor"], labels: [] }];
  await page.route("**/targets*", (route) => route.fulfill({ json: { hosts: route.request().url().includes("after") ? [] : hosts } }));
  await visit(page, "hosts");
  await see(row(page, "dns1").locator("[data-label=Version]"), "unknown");
  await visit(page, "services?name=web");
  await see(page.locator("dl"), "unknown");
});

story("tables sort by value with the keyboard, and a credential is revoked", "", async (page) => {
  await tool("credential", "create", "ci9", "--right", "read", "--ttl", "400d");
  await tool("credential", "create", "ci10", "--right", "read", "--ttl", "2d");
  await tool("credential", "create", "ci11", "--right", "read");
  await visit(page, "access?search=ci");
  const labels = async () => (await column(page, "Credential")).map((text) => text.split("\n")[0]).join(" ");
  for (const [name, direction, expected] of [
    ["Credential", "ascending", "ci9 ci10 ci11"],
    ["Expires", "ascending", "ci10 ci9 ci11"],
    ["Expires", "descending", "ci11 ci9 ci10"],
  ]) {
    await button(page, name).press("Enter");
    await see(page.locator(`th[aria-sort=${direction}] :focus`), name);
    assert.equal(await labels(), expected);
  }
  await page.reload();
  await confirm(page, row(page, "ci9"), "Revoke");
  await row(page, "ci9").waitFor({ state: "detached" });
  assert.equal(await labels(), "ci11 ci10");
  assert.doesNotMatch(await tool("credential", "list"), /ci9/);

  await page.setViewportSize({ width: 390, height: 860 });
  await visit(page, "hosts?rows=2&sort-host=Host");
  await button(page, "Host").click();
  await page.locator("[aria-sort=descending]").waitFor();
  assert.deepEqual(await column(page, "Host"), ["web3", "web2"], "hidden rows take part");
});

story("the warning in the answer to a drain is shown", "", async (page) => {
  await tool("service", "create", "cache", "--port", "81");
  // A node warns only if it cannot reach its registry.
  await page.route("**/drain", async (route) => {
    const answer = await (await route.fetch()).json();
    await route.fulfill({ json: { ...answer, warning: "cannot read the registry" } });
  });
  await visit(page, "services?name=cache");
  await confirm(page, page, "Drain");
  await see(page.getByRole("dialog"), "cannot read the registry");
  await see(page.locator("dl .off"), "drained");
});

story("a drain warns of the service or tag that it would empty", "", async (page) => {
  await tool("service", "create", "pg", "--port", "5432", "--address", "127.0.0.1", "--tag", "primary");
  await tool("service", "create", "pg", "--port", "5433", "--address", "127.0.0.1", "--tag", "replica");
  await visit(page, "services?name=pg");
  await row(page, "replica").waitFor();
  await button(row(page, "primary"), "Drain").click();
  await see(page.getByRole("dialog"), "Warning: the tag primary");
  await button(page.getByRole("dialog"), "Back").click();
  await button(row(page, "primary"), "Drain host").click();
  await see(page.getByRole("dialog"), "Warning: the service pg");
  await tool("service", "delete", "pg");
});

story("an instance that has stopped listening says why it is skipped", "", async (page) => {
  const application = createServer((connection) => connection.destroy());
  await once(application.listen(0, "127.0.0.1"), "listening");
  const { port } = application.address();
  const check = ["--check", `tcp://127.0.0.1:${port}`, "--check-interval", "1h"];
  await tool("service", "create", "shop", "--port", String(port), "--address", "127.0.0.1", ...check);
  await tool("service", "create", "shop", "--port", "81", "--address", "127.0.0.1");
  await visit(page, "services?name=shop");
  await see(page, "2 of 2 healthy");
  application.close();
  await see(row(page, "No: it has stopped listening on its port").locator(".bad"), "lost listener");
  await see(page, "1 of 2 healthy");
  await tool("service", "delete", "shop");
});

story(
  "a service links its routes, which show their publishers and why a proxy does not serve them",
  "#/services?name=web",
  async (page) => {
    await page.getByRole("link", { name: "www.example.org/" }).click();
    await see(row(page, "www.example.org/"), "web1, web2, web3");
    await see(page, "no proxy serves these routes");
    await visit(page, "routes");
    await see(row(page, "redirect to"), "http://www.example.org");

    // The demo needs no nginx, so its proxies are added to the response.
    await page.route("**/http-routes", async (request) => {
      const list = await send("GET", "api/v1/http-routes");
      list.routes[0].certificate = "shop";
      list.routes[0].proxies = [
        {
          proxy: "eu1",
          served: true,
          certificate_expires_ms: Date.UTC(2041, 5, 15),
          certificate_renewal_ms: Date.UTC(2041, 4, 15),
          certificate_error: "the CA says: <i>no</i>",
        },
        { proxy: "eu2", served: false, reason: "the include `<b>office</b>` is not usable" },
      ];
      await request.fulfill({ json: list });
    });
    await see(row(page, "on 1 of 2 proxies"), "eu2: the include <b>office</b> is not usable");
    await see(row(page, "on 1 of 2 proxies"), /expires Jun 1\d 2041/);
    await see(row(page, "on 1 of 2 proxies"), /renews May 1\d 2041/);
    await see(row(page, "on 1 of 2 proxies"), "the CA says: <i>no</i>");
  },
);

story("a key is edited, conflicts, and is rolled back", "#/keys?name=settings/colour", async (page) => {
  const value = page.getByLabel("Value");
  await value.fill("red");
  await button(page, "Save").click();
  await see(page, "+ red");
  await page.locator("header", { hasText: /revision.*anonymous/ }).waitFor();
  await button(page, "Discard my changes").waitFor({ state: "detached" });
  await value.fill("mine");
  // The other change arrives while the request is on its way.
  await page.route(
    (url) => url.search === "?region=global",
    (route) => tool("kv", "set", "settings/colour", "theirs").then(() => route.continue()),
    { times: 1 },
  );
  await button(page, "Save").click();
  await see(page, "Nothing was written");
  await button(page, "Close").click();
  await see(page.getByRole("alert"), "+ theirs");
  assert.deepEqual([await value.inputValue(), await tool("kv", "get", "settings/colour")], ["mine", "theirs"]);
  await confirm(page, page.getByRole("listitem").filter({ hasText: "+ blue" }), "Roll back");
  await see(page, "- theirs");
  assert.equal(await tool("kv", "get", "settings/colour"), "blue");
});

story("neither a slow save nor a rollback loses what the user has typed", "#/keys?name=my dir/motd", async (page) => {
  const value = page.getByLabel("Value");
  await value.fill("one");
  await page.route(
    (url) => url.search === "?region=global",
    (route) => value.fill("one two").then(() => route.continue()),
    { times: 1 },
  );
  await button(page, "Save").click();
  await see(page, "+ one");
  await page.locator("button[aria-busy]").waitFor({ state: "detached" });
  assert.deepEqual([await value.inputValue(), await page.getByRole("alert").count()], ["one two", 0]);
  await button(page, "Save").click();
  await see(page, "+ one two");
  await value.fill("draft");
  await confirm(page, page, "Roll back");
  await see(page, "- one two");
  assert.deepEqual([await value.inputValue(), await tool("kv", "get", "my dir/motd")], ["draft", "one"]);
  assert.equal(await page.getByLabel("Name of a new key").inputValue(), "my dir/");
});

story("the reason of a drain that has failed is still there at the next attempt", "", async (page) => {
  await page.route("**/drain", (route) => route.abort());
  await visit(page, "services?name=web");
  await see(page, "hivemind service drain NAME:PORT");
  const [drain, dialog] = [button(row(page, "web3"), "Drain host"), page.getByRole("dialog")];
  await drain.click();
  await dialog.getByLabel("Reason").fill("new disk");
  await button(dialog, "Drain host").click();
  await button(page, "Close").click();
  await drain.click();
  assert.equal(await dialog.getByLabel("Reason").inputValue(), "new disk");
});

story("the history of a key says that a hidden password has changed", "#/keys?name=database", async (page) => {
  await tool("kv", "set", "database", "postgres://shop:old@db/");
  await tool("kv", "set", "database", "postgres://shop:new@db/");
  await see(region(page, "History").getByRole("listitem").first(), "A password has changed");
});

async function createStream(name, text) {
  await send("PUT", `api/v1/streams/${name}`, {});
  await send("POST", `api/v1/streams/${name}/records`, { records: [{ subject: "a", text }] });
}

story("a stream that is created again shows none of its former records", "#/logs", async (page) => {
  await createStream("again", "former");
  await visit(page, "streams?name=again");
  await see(page, "former");
  await tool("stream", "delete", "again", "--yes");
  await createStream("again", "later");
  await see(page, "later");
  assert.deepEqual(await column(page, "Content"), ["later"]);
});

story("a route is found by each name, path and URL that it serves, and its name stays whole", "#/logs", async (page) => {
  const [sample] = (await send("GET", "api/v1/http-routes")).routes;
  const names = ["*.customers.example.org/", "administration.example.org/api/"];
  const reason = "its certificate is missing, so put it into the directory of certificates on this proxy";
  const common = { ...sample, certificate: "auto", proxies: [{ proxy: "eu1", served: false, reason }] };
  const routes = names.map((name) => ({ ...common, server_name: name.split("/")[0], path: name.slice(name.indexOf("/")) }));
  await page.route("**/http-routes", (route) => route.fulfill({ json: { routes, proxies: ["eu1"], complete: true } }));
  await page.setViewportSize({ width: 1280, height: 860 });
  for (const [search, found] of [
    ["Acme.eu.customers.example.org", [names[0]]],
    ["https://acme.customers.example.org:8443/login?next=/", [names[0]]],
    ["administration.example.org/api/users", [names[1]]],
    ["administration.example.org/login", []],
    ["/api/users", names],
  ]) {
    await visit(page, `routes?search=${encodeURIComponent(search)}`);
    assert.deepEqual(await column(page, "Route"), found, search);
  }
  const linesOfWords = await page.locator("[data-label=Route] .name").evaluateAll((cells) =>
    cells
      .flatMap((cell) => [...cell.childNodes].filter((node) => node instanceof Text))
      .map((word) => {
        const range = new Range();
        range.selectNode(word);
        return range.getClientRects().length;
      }),
  );
  assert.deepEqual([...new Set(linesOfWords)], [1]);
  await page.keyboard.press("/");
  await page.keyboard.type("acme.customers.example.org");
  await page.getByRole("dialog").getByRole("link", { name: names[0] }).waitFor();
});

story("a drained host is up, and a dead one never stands beside zero problems", "#/logs", async (page) => {
  await page.route("**/problems", (route) => route.fulfill({ json: { causes: [], complete: true } }));
  const { members } = await send("GET", "api/v1/members");
  await tool("drain", "web3");
  await visit(page, "overview");
  await see(page.locator(".tile", { hasText: "1 drained" }), `${members.length} of ${members.length}`);
  await tool("resume", "web3");
  await page.route("**/failed", (route) => route.fulfill({ json: { failed: [{ name: "web9" }] } }));
  await see(page.locator(".tile", { hasText: "Problems" }), "None yet");
});

story("an edit keeps the line ends and the lifetime of a key", "#/keys", async (page) => {
  await tool("kv", "set", "odd/50%?#", "a\r\nb", "--ttl", "1h");
  await page.getByRole("link", { name: "odd/" }).click();
  await page.getByRole("link", { name: "50%?#" }).click();
  await page.getByLabel("Value").fill("a\nc");
  await button(page, "Save").click();
  await see(page, "+ c");
  await see(page.locator("header"), "TTL ends");
  const [{ text, expires_ms }] = (await send("GET", "api/v1/kv?prefix=odd/")).records;
  assert.deepEqual([text, expires_ms > 0], ["a\r\nc", true]);
});

story("an imported key is found and shown as it was written", "#/keys", async (page) => {
  const key = "/my shop/*/";
  const file = join(cluster.folder, "keys.json");
  writeFileSync(file, JSON.stringify([{ key, value: btoa("imported") }]));
  await tool("kv", "import", file);
  await visit(page, `keys?name=${encodeURIComponent(key)}`);
  await see(page, "+ imported");
  await see(page, "(this directory)");
  assert.doesNotMatch(await page.locator("body").innerText(), /[∅␠]/);
});

story("the output of a run arrives, and the run can be cancelled", "#/runs", async (page) => {
  const flag = join(cluster.folder, "flag");
  const id = await sendRun(cluster, "db1", `echo first; until [ -e ${flag} ]; do sleep 0.2; done; echo second; sleep 300`);
  await page.getByRole("link", { name: id }).click();
  await see(page.locator(".output"), "first");
  writeFileSync(flag, "");
  await see(page.locator(".output"), "second");
  await confirm(page, page, "Cancel run");
  await see(row(page, "db1"), "cancelled");
});

test("a service shows the requests that a real nginx has sent to each instance", async (t) => {
  const [good, bad] = await Promise.all(
    [200, 500].map(async (status) => {
      const application = createHttpServer((_, response) => setTimeout(() => response.writeHead(status).end(), 20));
      t.after(() => application.close());
      await once(application.listen(0, "127.0.0.1"), "listening");
      return application.address().port;
    }),
  );
  const hostFiles = join(cluster.folder, "shop-host-files");
  mkdirSync(hostFiles);
  const instances = [good, bad].map((port) => `{ name = "My.Shop", port = ${port}, address = "127.0.0.1" }`);
  writeFileSync(join(hostFiles, "shop.toml"), `service = [${instances}]\nhttp = [{ names = ["shop.test"], service = "my-shop" }]`);
  const nginx = await cluster.nginx();
  const roles = ["--roles", "observer,host,nginx", "--set", `roles.host.folder=${hostFiles}`];
  const proxy = await cluster.daemon("proxy1", "init", ...roles, ...nginx.options);
  t.after(proxy.kill);
  const page = await cluster.open(await proxy.ui());
  t.after(() => page.context().close());
  await page.locator("h1").waitFor();
  await visit(page, "services?name=my.shop");
  const requests = region(page, "Requests");
  await see(requests, "No proxy has reported a request");

  const received = { 200: 0, 500: 0 };
  await until(async () => {
    const [response] = await once(get(nginx.url, { headers: { host: "shop.test" } }), "response");
    received[response.resume().statusCode]++;
    return received[200] >= 6 && received[500] >= 6;
  });
  const [ofGood, ofBad] = [good, bad].map((port) => row(requests, `proxy1:${port}`));
  await see(ofBad, `${received[500]} (100%)`);
  await see(ofGood, new RegExp(`^${Number((received[200] / 60).toPrecision(2))}/s$`));
  assert.deepEqual(await column(ofGood, "Errors"), ["0"]);
  assert.ok(Number.parseFloat((await column(ofGood, "Latency"))[0].replace(",", "")) >= 15);
  await see(requests, /^Errors: up to/);
  assert.equal(await requests.locator(".lines .line").count(), 2);
  await checkAccessibility(page, "requests");
  assert.deepEqual(cluster.errors, []);
});

test("a route shows its automatic certificate, and a proxy that is down", async (t) => {
  const hostFiles = join(cluster.folder, "certified-host-files");
  mkdirSync(hostFiles);
  const route = '{ names = ["shop.example.org"], redirect = "https://example.org", certificate = "auto" }';
  writeFileSync(join(hostFiles, "shop.toml"), `http = [${route}]`);
  const roles = ["--roles", "observer,host,nginx", "--set", `roles.host.folder=${hostFiles}`];
  const voter = await cluster.daemon("front1", "init", ...roles, ...(await cluster.nginx()).options);
  t.after(voter.kill);
  const { token } = JSON.parse(await voter.tool("--json", "token", "create", "--roles", "nginx"));
  const other = await cluster.daemon("front2", "join", token, "--roles", "nginx", ...(await cluster.nginx()).options);
  t.after(other.kill);
  await voter.tool("acme", "enable", "example.org", "--agree-tos", ...(await cluster.pebble()));
  const page = await cluster.open(await voter.ui());
  t.after(() => page.context().close());
  await page.locator("h1").waitFor();
  await visit(page, "routes");
  const served = row(page, "shop.example.org/").filter({ hasText: "on 2 of 2 proxies" });
  await see(served, "auto");
  await see(served, "expires");
  await see(served, "renews");

  other.kill();
  const degraded = row(page, "shop.example.org/").filter({ hasText: "on 1 of 2 proxies" });
  await see(degraded, /^front2: /);
  await see(degraded, "expires");
  assert.deepEqual(cluster.errors, []);
});

story("requests and releases that are unknown are not shown as zero, and leave the page current", "#/services?name=web", async (page) => {
  const [requests, releases] = [region(page, "Requests"), region(page, "Releases")];
  await see(requests, "no host has the role nginx");
  const steps = [{ age_s: 0, requests: 6000, errors: 1, time_ms: 6000 }];
  const { host, id } = (await send("GET", "api/v1/services")).services.find(({ name }) => name === "web");
  for (const [response, text] of [
    [{ json: { instances: [], proxies: [], silent_proxies: ["eu2"] } }, "no counts from eu2"],
    [{ json: { instances: [{ host, id, steps }], proxies: ["eu1"], silent_proxies: ["<b>eu2"] } }, "through <b>eu2 are not counted"],
    [{ json: { instances: [{ host, id, steps }], proxies: ["eu1"], silent_proxies: [] } }, "1 (0.017%)"],
    [{ status: 503, json: { detail: "it is busy" } }, "it is busy"],
  ]) {
    await page.route("**/requests?*", (route) => route.fulfill(response));
    await see(requests, text);
  }
  assert.doesNotMatch(await requests.innerText(), /\d/);
  await page.route("**/releases/web", (route) => route.abort());
  await see(releases, "The node does not answer");
  assert.equal(await page.locator(".stale").count(), 0);

  await page.route(/\/requests\?|\/releases\//, () => {});
  await page.reload();
  await Promise.all([requests, releases].map((one) => see(one, "Loading…")));
  const access = await send("GET", "api/v1/access");
  await page.route("**/v1/access", (route) => route.fulfill({ json: { ...access, grants: [] } }));
  await page.reload();
  await see(releases, "need the grant read global/runs");
});

story("an instance shows how often it has crashed", "#/logs", async (page) => {
  const cells = await page.evaluate(async () => {
    const { instanceTable } = await import("/console/parts/instances.js");
    return JSON.stringify(instanceTable([{ name: "web", host: "web1", port: 80, tags: [], status: "passing", crashes: 3 }], "host", ""));
  });
  assert.match(cells, /crashed 3 times/);
});

story("a broken rollout and its rollback are shown, with their releases", "#/runs", async (page) => {
  const rollout = "run --rollout web --on web1 --method deploy --drain-time 0 --min-healthy 0".split(" ");
  await assert.rejects(tool(...rollout, "--healthy-timeout", "1s", "--release", "1.9", "--", "broken"));
  await tool(...rollout, "--replace", "--release", "2.0", "--", "v2");
  await see(row(page, "deploy broken"), "failed");
  await see(row(page, "deploy v2"), "done");
  await visit(page, "services?name=web");
  const releases = region(page, "Releases");
  await see(releases, "current");
  assert.deepEqual(await column(releases, "Release"), ["2.0", "1.9"]);
  await see(releases.locator(".bad"), "failed");
  await see(row(region(page, "Instances"), "web2").locator("[data-label=Release]"), "unknown");
  await row(region(page, "Instances"), "web1").getByRole("link", { name: "2.0", exact: true }).click();
  await see(page.locator("dl"), "release 2.0");
});

/** The file that ends the command of a host. */
const turnFlag = (host) => join(cluster.folder, `turn-${host}`);

story("the overview shows a running rollout, and its page follows the current host unless one is chosen", "#/overview", async (page) => {
  const script = `host=\${HIVEMIND_SUBJECT%%.*}; echo "turn of $host"; until [ -e ${turnFlag("$host")} ]; do sleep 0.2; done`;
  const id = await tool(..."run --detach --rollout web --drain-time 0 --min-healthy 0 -- sh -c".split(" "), script);
  const rollouts = page.getByRole("region", { name: "Rollouts in progress" });
  await see(rollouts, "1 running");
  await rollouts.getByRole("link", { name: id }).click();
  const finished = [];
  const nextTurn = async () => {
    const output = page.locator(".output").filter({ hasText: new RegExp(`turn of (?!${finished.join("|") || "none"})`) });
    return /turn of (\w+)/.exec(await output.innerText())[1];
  };
  finished.push(await nextTurn());
  writeFileSync(turnFlag(finished[0]), "");
  finished.push(await nextTurn());
  await page.getByRole("link", { name: finished[0], exact: true }).click();
  writeFileSync(turnFlag(finished[1]), "");
  await see(page, "2 done");
  await see(page, "1 running");
  await see(page.locator(".output"), `turn of ${finished[0]}`);
  await page.getByRole("link", { name: "Follow the current host" }).click();
  writeFileSync(turnFlag(await nextTurn()), "");
  await see(page, "3 done");
});

story("a failed deploy has one failed host, whose instance is drained and failing, and links to its run", "#/runs", async (page) => {
  const rollout = "run --rollout web --method deploy --drain-time 0 --min-healthy 0".split(" ");
  await assert.rejects(tool(...rollout, "--healthy-timeout", "2s", "--", "broken"), /0 of 3 hosts succeeded, 1 failed, 2 untouched/);
  const [{ id }] = (await send("GET", "api/v1/runs")).runs;
  await see(row(page, id), "1 failed");
  await see(row(page, id), "2 untouched");
  await visit(page, "overview");
  await see(page.getByRole("region", { name: "Failing services" }), "degraded");
  for (const name of ["Problems", "Last changes"]) {
    await page.getByRole("region", { name }).getByRole("link", { name: id, exact: true }).first().waitFor();
  }
  await visit(page, "services?name=web");
  const instance = row(page, "drained, failing");
  assert.doesNotMatch(await instance.innerText(), /hivemind service resume/);
  await instance.getByRole("link", { name: id }).first().click();
  await see(page.locator(".output"), "deployed broken");
  await see(page, "2 untouched");
  await visit(page, "timeline?kind=run");
  await see(page.locator("li:not(.failure)"), new RegExp(`${id} has left web\\d untouched`));
  assert.equal(await page.locator("li.failure", { hasText: `run ${id} ` }).count(), 1);
  await tool(...rollout, "--replace", "--", "v2");
});

story("a timeout in the middle of a response is explained", "#/logs", async (page) => {
  await page.evaluate(() => {
    Response.prototype.json = () => Promise.reject(AbortSignal.abort().reason);
    location.hash = "#/runs";
  });
  await see(page, "The node does not answer");
});

story("a drain says why an instance is left out, and who has asked for it", "", async (page) => {
  await visit(page, "services?name=web");
  await confirm(page, row(page, "web3"), "Drain host");
  await see(row(page, "web3"), "No: the host is drained");
  await button(page, "Resume host").click();
  await see(row(page, "web3"), "Yes");
  await visit(page, "timeline?host=web3&kind=drain");
  await page.locator(".bars a").first().click();
  await see(page, "Back to now");
  await page.goBack();
  const { uid } = userInfo();
  await see(page.getByRole("listitem").filter({ hasText: "drain member web3" }), uid === 0 ? "root on voter1" : `(uid ${uid}) on voter1`);
});

async function failRecord(subject) {
  await send("PUT", "api/v1/streams/jobs", {});
  await send("PUT", "api/v1/streams/jobs/consumers/worker", { max_attempts: 1, from: "new", force: true });
  const { revision } = await send("POST", "api/v1/streams/jobs/records", { records: [{ subject, text: subject }] });
  await send("POST", "api/v1/streams/jobs/consumers/worker/fetch", {});
  await send("POST", "api/v1/streams/jobs/consumers/worker/fetch", { failed: [revision], max: 0 });
  return revision;
}

story("a failed record is found with the keyboard, and retried", "#/logs", async (page) => {
  const revision = await failRecord("job.1");
  await page.keyboard.press("/");
  await page.keyboard.type("jobs");
  await page.getByRole("link", { name: "jobs stream" }).waitFor();
  await page.keyboard.press("Enter");
  await page.getByRole("link", { name: "1 failed record" }).press("Enter");
  await button(page, "Retry").press("Enter");
  await see(page, "No failed records.");
  assert.equal((await send("POST", "api/v1/streams/jobs/consumers/worker/fetch", {})).records[0].revision, revision);
});

story("stored markup stays text on each page, and passwords stay hidden", "#/overview", async (page) => {
  const markup = "<marquee>x";
  const run = await sendRun(cluster, "db1", `echo '${markup}'`);
  await failRecord(markup);
  await send("PUT", "srv/sql/one", {
    name: "one",
    endpoints: { url: "postgres://me:hunter2@127.0.0.9:1/", plain: "me:hunter2@127.0.0.9:2" },
  });
  await send("PUT", "app/marked", { name: "marked", config: { [markup]: "http://me:hunter2@127.0.0.9/" } });
  await send("POST", "app/marked/web-hooks", { name: "hook", endpoint: cluster.webServer.replace("//", "//me:hunter2@") });
  await send("POST", "api/v1/streams/events/records", {
    records: [{ subject: "voter1.event.syslogforwarding.x", text: JSON.stringify({ message: markup, program: markup }) }],
  });
  await tool("drain", "db1", "--allow-outage", "--reason", markup);
  await tool("kv", "set", markup, markup);
  const marked = [
    "overview",
    "timeline",
    "services?name=db",
    "hosts",
    "hosts?name=db1",
    `keys?name=${markup}`,
    "applications",
    "applications?name=marked",
    "streams?name=jobs&consumer=worker",
    "runs",
    `runs?name=${run}`,
    "logs",
    `hosts?name=${markup}`,
  ];
  const others = {
    "streams?name=registry": "srv/sql/one",
    "keys?table=registry&name=srv/sql/one": "passwords",
    "services?name=sql": "unchecked",
  };
  for (const [view, text] of [...marked.map((one) => [one, markup]), ...Object.entries(others)]) {
    await visit(page, view);
    await see(page, text);
    assert.doesNotMatch(await page.content(), /<marquee|hunter2/, view);
  }
  await assert.rejects(
    page.evaluate((text) => (document.body.innerHTML = text), markup),
    /TrustedHTML/,
  );
  cluster.errors.splice(0, Infinity, ...cluster.errors.filter((error) => !error.includes("TrustedHTML")));
});

story("a read-only credential changes nothing, is never stored, and ends with its revocation", "#/overview", async (page) => {
  const { id, secret } = JSON.parse(await tool("--json", "credential", "create", "viewer", "--right", "read"));
  const [run, urls] = [await sendRun(cluster, "web1", "sleep 60"), []];
  page.on("request", (request) => urls.push(request.url()));
  await button(page, "Log in").click();
  for (const [typed, result] of [
    ["wrong", "unknown credential"],
    [secret, "Log out"],
  ]) {
    await page.getByLabel("Credential").fill(typed);
    await page.keyboard.press("Enter");
    await see(page, result);
  }
  await see(page.locator(".user"), "viewer");
  for (const view of [...views(run), "streams?name=jobs&consumer=worker"]) {
    await visit(page, view);
    const offered = await page.locator("main :is(button:not(th *), textarea:not([readonly]))").allInnerTexts();
    assert.deepEqual(
      offered.filter((text) => !["Pause", "Show more"].includes(text)),
      [],
      view,
    );
  }
  for (const view of ["access", "hosts", "hosts?name=web1"]) {
    await visit(page, view);
    await see(page, "log in with a credential that has the admin permission");
  }
  const changes = {
    "api/v1/streams/kv/records": { records: [{ subject: "a" }] },
    "api/v1/members/web1/drain": {},
    [`api/v1/runs/${run}/cancel`]: {},
    "lite/nodes/web1/kill": {},
  };
  for (const change of Object.entries(changes)) {
    assert.equal(
      await page.evaluate(async (args) => (await import("/console/api.js")).post(...args).catch((error) => error.status), change),
      403,
      change[0],
    );
  }
  assert.deepEqual(
    [await page.context().storageState(), await page.evaluate(() => sessionStorage.length)],
    [{ cookies: [], origins: [] }, 0],
  );
  assert.ok(!urls.join().includes(secret));
  await tool("credential", "delete", id);
  await see(page.locator("form").getByRole("alert"), /Your login has ended: .*credential/);
  assert.equal(await button(page, "Log out").count(), 0);
});

story("a user without grants is told that, and not that streams are missing", "#/overview", async (page) => {
  const { secret } = JSON.parse(await tool("--json", "credential", "create", "guest", "--right", "read", "--no-grants"));
  await button(page, "Log in").click();
  await page.getByLabel("Credential").fill(secret);
  await page.keyboard.press("Enter");
  await see(page.locator(".user"), "guest");
  for (const view of ["streams", "streams?name=orders", "keys?name=settings/colour", "applications", "logs", "runs"]) {
    await visit(page, view);
    await see(page.locator("main"), /grant/);
    assert.doesNotMatch(await page.locator("main").innerText(), /no stream|No such|No \w+ yet|does not exist/, view);
  }
  await page.keyboard.press("/");
  await page.keyboard.type("orders");
  await see(page.getByRole("dialog"), "The runs were not searched");
});

story("a failed request is shown as that on each page, and never as absence or as zero", "#/logs", async (page) => {
  await page.route(/\/(app|api\/v1\/(?!access|status))/, (route) => route.fulfill({ status: 503, json: { detail: "it is busy" } }));
  for (const view of views("1.1").filter((one) => one !== "access")) {
    await visit(page, view);
    await see(page.locator(".page"), "it is busy");
    assert.doesNotMatch(await page.locator(".page").first().innerText(), /\b0\b|\b[Nn]o(ne|thing)?\b|does not exist|Loading/, view);
  }
});

story("an accessibility checker finds nothing serious, in light, in dark and on a phone", "", async (page) => {
  const run = await sendRun(cluster, "web3", "echo hello; exit 3");
  for (const view of views(run)) {
    await visit(page, `${view}${view.includes("?") ? "&" : "?"}rows=10`);
    assert.doesNotMatch(await page.locator("body").innerText(), /\buser \d|\bPOST |region-eu|shellcommand|undefined|NaN|\[object/, view);
    assert.deepEqual(await page.locator("th:not(:has(button), :text-is('Actions'))").allInnerTexts(), [], `${view} must sort`);
    await checkAccessibility(page, view);
  }
});

story("four windows with two streams each stay live", "#/overview", async (page) => {
  const pages = [page];
  while (pages.length < 4) {
    pages.push(await page.context().newPage());
    await pages.at(-1).goto(`${cluster.url}#/keys?name=settings/greeting`);
  }
  await tool("kv", "set", "settings/greeting", "to all");
  await Promise.all(pages.slice(1).map((one) => see(one, "+ to all")));
});

test("the link of `hivemind ui` works once, and other sites get nothing", async () => {
  const { origin, hash } = new URL(await cluster.ui());
  const redeem = (secret) => fetch(`${origin}/pass`, { method: "POST", headers: { "hivemind-pass": secret } });
  assert.equal((await redeem("guess")).status, 403);
  const own = { "hivemind-pass": (await (await redeem(hash.slice(6))).json()).pass };
  assert.equal((await redeem(hash.slice(6))).status, 403);
  const status = async (headers) => (await once(get(`${origin}/api/v1/tokens`, { headers }), "response"))[0].resume().statusCode;
  const refused = [
    {},
    { "hivemind-pass": hash.slice(6) },
    { ...own, host: "other.example" },
    { ...own, origin: "http://127.0.0.1:1" },
    { ...own, "sec-fetch-site": "cross-site" },
  ];
  assert.deepEqual(await Promise.all([own, ...refused].map(status)), [200, 403, 403, 403, 403, 403]);
  assert.equal((await fetch(`${cluster.url}lite/nodes/web1/kill`, { method: "POST", headers: { origin } })).status, 403);
});

const isGrey = (place) =>
  place.evaluate((element) =>
    [...document.querySelectorAll("main *")].some((one) => one.contains(element) && getComputedStyle(one).filter !== "none"),
  );

story("a state machine is listed with its kind and its version", "#/keys", async (page) => {
  await tool("region", "create", "ledger", "--state-machine");
  // No host of lite runs a program, so the versions are invented.
  const voters = await send("GET", "api/v1/voters");
  Object.assign(voters.state_machines[0], { version: 1, newest_version: 2, held_back_by: ["db1"] });
  await page.route("**/voters", (route) => route.fulfill({ json: voters }));
  await visit(page, "overview");
  await see(row(page, "state machine ledger"), "no quorum");
  await see(page.getByRole("region", { name: "State machines" }), "2 waits for a newer program on db1");
  await tool("region", "delete", "ledger", "--yes");
});

story("a lost quorum and a lost connection are shown, and problems and the timeline go on", "#/keys?name=settings/colour", async (page) => {
  await see(page, "+ blue");
  cluster.type("kill voter2\nkill voter3");
  await see(page.getByRole("alert"), "No quorum");
  await see(page.locator(".stale"), "+ blue");
  await visit(page, "overview");
  const problems = page.getByRole("region", { name: "Problems" });
  await see(problems, /quorum|majority/);
  assert.equal(await isGrey(problems), false);
  await page.route("**/voters", (route) => route.abort());
  await page.locator(".stale").waitFor();
  assert.equal(await isGrey(page.getByRole("region", { name: "Quorums" })), true);
  assert.equal(await isGrey(problems), false, "the failure of another request does not make them old");
  await visit(page, "timeline?service=web");
  await fetch(`${cluster.webServer}fail`, { method: "POST" });
  await see(page, /web on web1:\d+ fails its check/);
  cluster.type("kill voter1");
  await see(page.getByRole("alert"), "No connection");
  await see(page.locator(".stale"), "fails its check");
  cluster.type("start voter1\nstart voter2");
  await see(page, /^✓Live$/);
  await visit(page, "timeline?host=web3&kind=drain");
  await see(page, "drain member web3");
});
