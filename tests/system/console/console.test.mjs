// The console in headless Chromium, against hivemind-lite. The tests share the cluster, and run one after the other.

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { get } from "node:http";
import { userInfo } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { library, sendRun, start, views, visit } from "./fixture.mjs";

const cluster = await start();
const { tool, send } = cluster;
after(cluster.stop);

const button = (place, name) => place.getByRole("button", { name, exact: true });
const see = (place, text) => place.getByText(text).first().waitFor();
const row = (page, text) => page.getByRole("row").filter({ hasText: text });

/** Presses a button, and agrees to its question. */
async function confirm(page, place, name) {
  await button(place, name).click();
  await button(page.getByRole("dialog"), name).click();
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

story("a killed host turns red and leaves its service without a reload", "#/hosts?name=web2", async (page) => {
  const [overview, service] = [await cluster.open("#/overview"), await cluster.open("#/services?name=web")];
  await overview.locator(".cell.good", { hasText: "web2" }).waitFor();
  await row(service, "web2").waitFor();
  await confirm(page, page, "Kill");
  await overview.locator(".cell.bad", { hasText: "web2failed" }).waitFor();
  await row(service, "web2").waitFor({ state: "detached" });
  await see(page, "web2 failed, and the voters removed it");
  await button(page, "Start").click();
  await see(row(service, "web2"), "passing");
  await Promise.all([overview.close(), service.close()]);
});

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

story("an edit keeps the line ends and the lifetime of a key", "#/keys", async (page) => {
  await tool("kv", "set", "odd/50%?#", "a\r\nb", "--ttl", "1h");
  await page.getByRole("link", { name: "odd/" }).click();
  await page.getByRole("link", { name: "50%?#" }).click();
  await page.getByLabel("Value").fill("a\nc");
  await button(page, "Save").click();
  await see(page, "+ c");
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
  await see(page, "(this folder)");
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
  await see(page.getByRole("listitem").filter({ hasText: "drain member web3" }), `${userInfo().username} on voter1`);
});

async function failRecord(subject) {
  await send("PUT", "api/v1/streams/jobs", {});
  await send("PUT", "api/v1/streams/jobs/consumers/worker", { max_attempts: 1, from: "new" });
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
  await tool("drain", "db1", "--reason", markup);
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
    const offered = await page.locator("main :is(button, textarea:not([readonly]))").allInnerTexts();
    assert.deepEqual(
      offered.filter((text) => !["Pause", "Show more"].includes(text)),
      [],
      view,
    );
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
  await page.getByLabel("Credential").waitFor();
});

story("an accessibility checker finds nothing serious, in light, in dark and on a phone", "", async (page) => {
  const run = await sendRun(cluster, "web3", "echo hello; exit 3");
  await page.evaluate(library("axe-core").source);
  for (const view of views(run)) {
    await visit(page, `${view}${view.includes("?") ? "&" : "?"}rows=10`);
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

story("a lost quorum and a lost connection are shown, and the timeline goes on", "#/keys?name=settings/colour", async (page) => {
  await see(page, "+ blue");
  cluster.type("kill voter2\nkill voter3");
  await see(page.getByRole("alert"), "No quorum");
  await see(page.locator(".stale"), "+ blue");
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
