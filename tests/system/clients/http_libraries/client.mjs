// Sends the requests in the arguments, and prints each status.
for (const request of process.argv.slice(2)) {
  const [method, key, size, header] = request.split(" ");
  const body = size === "0" ? undefined : new Uint8Array(Number(size));
  const response = await fetch(process.env.KEYS + key, { method, body, headers: [header.split(":")] });
  await response.arrayBuffer();
  console.log(String(response.status));
}
