// node browser.mjs LINK
// For each line "VIEW TEXT" of its input, it loads that view of the console, and prints the milliseconds until the view shows the text.

import { createInterface } from "node:readline";
import { launchBrowser, visit } from "../../tests/system/console/fixture.mjs";

const browser = await launchBrowser();
const page = await browser.newPage({ viewport: { width: 1360, height: 860 } });
page.setDefaultTimeout(30_000);
await page.goto(process.argv[2]);
await visit(page, "access");

/** Runs in the page, whose clock begins with its load. */
function timeIfShown(text) {
  return document.querySelector("main:has(h1):not(:has(p[aria-busy]))")?.textContent.includes(text) && performance.now();
}

for await (const line of createInterface({ input: process.stdin })) {
  const [view, text] = line.split(" ");
  try {
    await page.evaluate((hash) => history.replaceState(null, "", hash), `#/${view}`);
    await page.reload({ waitUntil: "commit" });
    const shown = await page.waitForFunction(timeIfShown, text);
    const milliseconds = await shown.jsonValue();
    // An open view would follow the changes of later rows.
    await visit(page, "access");
    console.log(milliseconds);
  } catch (error) {
    console.log(`${view} does not show ${text}: ${error.message.split("\n")[0]}`);
  }
}
await browser.close();
