// node tests/system/console/screenshots.mjs          writes docs/console.png
// node tests/system/console/screenshots.mjs FOLDER   also writes each view there: light, dark, and on a phone

import { join } from "node:path";
import { ROOT, sendRun, start, views, visit } from "./fixture.mjs";

const [cluster, folder] = [await start(), process.argv[2]];
const run = await sendRun(cluster, "web*", "echo deployed");
await cluster.tool("kv", "set", "settings/colour", "green");
await cluster.tool("credential", "create", "deploy", "--right", "write", "--ttl", "90d");
cluster.type("kill web2");
const first = await cluster.open("#/overview");
await first.getByRole("heading", { name: "Down" }).waitFor();
await first.getByText("in the whole cluster").waitFor();
await first.screenshot({ path: join(ROOT, "docs/console.png") });
await fetch(`${cluster.webServer}fail`, { method: "POST" });
cluster.type("kill db1");
await first.getByRole("region", { name: "Problems" }).waitFor();
const dark = { colorScheme: "dark" };
const phone = { viewport: { width: 390, height: 860 } };
const looks = { light: {}, dark, "phone-light": phone, "phone-dark": { ...phone, ...dark } };
for (const [look, options] of Object.entries(folder ? looks : {})) {
  const page = await cluster.open(await cluster.ui(), options);
  for (const view of [...views(run), "hosts?name=db1"]) {
    await visit(page, view);
    await page.waitForTimeout(300);
    await page.screenshot({ path: join(folder, `${look}-${view.replace(/\W/g, "-")}.png`), fullPage: true });
  }
  await page.close();
}
await cluster.stop();
