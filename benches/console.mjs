// Measures the console in headless Chromium, against hivemind-lite --demo:
//
//     HIVEMIND_PROGRAMS=target/release node benches/console.mjs [MINUTES]
//
// The 100,000 keys and 10,000 service instances are real. A proxy adds 10,000 hosts to the stream of members, which lite cannot run.

import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, request } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { sendRun, start, views } from "../tests/system/console/fixture.mjs";

const [cluster, minutes] = [await start(), Number(process.argv[2] ?? 10)];
const range = (length) => [...Array(length).keys()];
const write = (table, records) => cluster.send("POST", `api/v1/streams/${table}/records`, { records });
const run = await sendRun(cluster, "web*", "echo hello");

for (const batch of range(100))
  await write(
    "kv",
    range(1000).map((key) => ({ subject: `many/${batch}-${key}`, text: "x".repeat(100) })),
  );
for (const batch of range(50)) {
  const entry = (host) => JSON.stringify({ name: `h${host}`, endpoints: { http: `http://10.1.${batch}.${host + 1}:80/` } });
  await write(
    "registry",
    range(200).map((host) => ({ subject: `srv/s${batch}/h${host}`, text: entry(host) })),
  );
}
await sleep(5000);
console.log(`service instances: ${(await cluster.send("GET", "api/v1/services?limit=1")).total}`);

const model = await cluster.send("GET", "api/v1/members/web1");
const member = (number) => ({
  ...model,
  name: `host${number}`,
  neighborhood: 1 + Math.floor(number / 35),
  state: number % 997 ? "reachable" : "unreachable",
});
const members = range(10_000)
  .map((number) => `event: member\nid: 1.0-1\ndata: ${JSON.stringify(member(number))}\n\n`)
  .join("");
const proxy = createServer((asked, answer) => {
  const passed = request(new URL(asked.url, cluster.url), { headers: asked.headers }, (response) => {
    answer.writeHead(response.statusCode, response.headers);
    if (asked.url === "/api/v1/members" && asked.headers.accept === "text/event-stream") answer.write(members);
    response.pipe(answer);
  });
  answer.on("close", () => answer.writableFinished || passed.destroy());
  passed.on("error", () => answer.destroy()).end();
}).listen(0, "127.0.0.1");
await once(proxy, "listening");
const large = `http://127.0.0.1:${proxy.address().port}/`;

/** Waits for the first frame that has an element with a text. Gives the time since the navigation, and since 1970. */
const painted = (page, selector, text = "") =>
  page.evaluate(
    async (wanted) => {
      while (!document.querySelector(wanted.selector)?.textContent.includes(wanted.text)) await new Promise(requestAnimationFrame);
      await new Promise((done) => setTimeout(done));
      return [performance.now(), Date.now()];
    },
    { selector, text },
  );

function report(what, times) {
  times.sort((a, b) => a - b);
  console.log(`${what}: median ${Math.round(times[times.length >> 1])} ms, worst ${Math.round(times.at(-1))} ms`);
}

const page = await cluster.open("about:blank");
for (const view of [...views(run), "keys?prefix=many/"]) {
  const times = [];
  while (times.length < 3) {
    await page.goto("about:blank");
    await page.goto(`${large}#/${view}`, { waitUntil: "commit" });
    times.push((await painted(page, "main:has(h1):not(:has(p[aria-busy]))"))[0]);
  }
  report(`load ${view}`, times);
}

const changes = {
  timeline: (text) => write("kv", [{ subject: text }]),
  "keys?name=settings/colour": (text) => write("kv", [{ subject: "settings/colour", text }]),
  "hosts?search=db1": (text) => cluster.tool("drain", "db1", "--reason", text),
  "services?name=db": (text) => cluster.tool("drain", "db1", "--reason", text),
};
for (const [view, change] of Object.entries(changes)) {
  await page.goto(`${large}#/${view}`);
  await sleep(1500);
  const times = [];
  while (times.length < 15) {
    await sleep(300);
    const sent = Date.now();
    const [[, seen]] = await Promise.all([painted(page, "main", `at${sent}`), change(`at${sent}`)]);
    times.push(seen - sent);
  }
  report(`from the request to the screen, ${view}`, times);
}
await page.close();

const ticks = () =>
  readFileSync(`/proc/${cluster.pid}/stat`, "utf8")
    .split(" ")
    .slice(13, 15)
    .reduce((sum, one) => sum + Number(one), 0);

/** Changes a key every second. Gives the share of a core that all nodes of lite have used, in per cent. */
async function live(seconds) {
  const before = ticks();
  for (const second of range(seconds)) await Promise.all([sleep(1000), write("kv", [{ subject: "settings/colour", text: `${second}` }])]);
  return (ticks() - before) / seconds;
}

const idle = await live(30);
const tabs = [];
for (const view of [
  "overview",
  "overview",
  "timeline",
  "services",
  "hosts",
  "hosts?name=web1",
  "keys?name=settings/colour",
  "streams",
  "runs",
  "logs?rows=20",
]) {
  const tab = await cluster.open(`#/${view}`);
  tabs.push({ view, tools: await tab.context().newCDPSession(tab), sizes: [] });
}
await live(10);
for (const minute of range(minutes)) {
  const used = await live(60);
  console.log(`minute ${minute + 1}: ten consoles add ${(used - idle).toFixed(2)} % of a core to ${idle.toFixed(2)} %`);
  for (const { tools, sizes } of tabs) {
    await tools.send("HeapProfiler.collectGarbage");
    sizes.push(
      `${((await tools.send("Runtime.getHeapUsage")).usedSize / 1e6).toFixed(1)}/${(await tools.send("Memory.getDOMCounters")).nodes}`,
    );
  }
}
for (const { view, sizes } of tabs) console.log(`MB/nodes of ${view} after each minute: ${sizes.join(" ")}`);
proxy.close();
await cluster.stop();
