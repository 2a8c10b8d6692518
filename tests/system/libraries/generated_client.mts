// Uses the types that openapi-typescript has generated. test_api.py compiles and runs it.
import createClient from "openapi-fetch";

import type { paths } from "./hivemind.mjs";

declare const process: { argv: string[] };

const client = createClient<paths>({ baseUrl: process.argv[2] });
const key = "generated/typescript";
// By default, openapi-fetch sends each body as JSON.
const raw = { bodySerializer: (body?: string) => body };

const written = await client.PUT("/api/v1/kv/{key}", { params: { path: { key } }, body: "blue", ...raw });
const read = await client.GET("/api/v1/kv/{key}", { params: { path: { key } }, parseAs: "text" });
const path = { stream: "generated", subject: "eu.created" };
const appended = await client.POST("/api/v1/streams/{stream}/records/{subject}", { params: { path }, body: "1", ...raw });
const steps = [
  { action: "set", key, value: "red", revision: written.data!.revision },
  { action: "get", key },
];
const changed = await client.POST("/api/v1/transactions", { body: { steps } });
console.log(read.data, appended.data!.revision > written.data!.revision, changed.data!.records[1].text);
