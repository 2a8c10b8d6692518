// node tests/system/console/screenshots.mjs          writes docs/console.png
// node tests/system/console/screenshots.mjs FOLDER   also writes each view there: light, dark, and on a phone

import { join } from "node:path";
import { ROOT, sendRun, start, views, visit } from "./fixture.mjs";

const [cluster, folder] = [await start(), process.argv[2]];
const run = await sendRun(cluster, "web*", "echo deployed");
await cluster.tool("kv", "set", "settings/colour", "green");
await cluster.tool("drain", "db1", "--reason", "new disk");
cluster.type("kill web2");
const first = await cluster.open("#/overview");
await first.getByTitle("web2: failed").waitFor();
await first.getByText("in the whole cluster").waitFor();
await first.screenshot({ path: join(ROOT, "docs/console.png") });
await fetch(`${cluster.webServer}fail`, { method: "POST" });
const looks = { light: {}, dark: { colorScheme: "dark" }, phone: { viewport: { width: 390, height: 860 } } };
for (const [look, options] of Object.entries(folder ? looks : {})) {
  const page = await cluster.open(await cluster.ui(), options);
  for (const [number, view] of views(run).entries()) {
    await visit(page, view);
    await page.waitForTimeout(300);
    await page.screenshot({ path: join(folder, `${look}-${number + 10}.png`) });
  }
}
await cluster.stop();
