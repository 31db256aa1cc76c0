// Makes the calls of CALLS with both TypeScript clients, whose requests alternate between URLS.
// The clients check each result against its schema. Prints the revision of each connection.
import assert from "node:assert/strict";
import { Client, StreamableHTTPClientTransport as Transport } from "@modelcontextprotocol/client";
import { Client as OldClient } from "@modelcontextprotocol/sdk/client/index.js";
import { StreamableHTTPClientTransport as OldTransport } from "@modelcontextprotocol/sdk/client/streamableHttp.js";

const urls = process.env.URLS.split(" ");
const calls = JSON.parse(process.env.CALLS);
const identity = { name: "test", version: "1" };
let count = 0;
const alternate = (_, request) => fetch(urls[count++ % urls.length], request);

for (const [client, Kind] of [
  [new OldClient(identity), OldTransport],
  [new Client(identity), Transport],
  [new Client(identity, { versionNegotiation: { mode: "auto" } }), Transport],
]) {
  const transport = new Kind(new URL(urls[0]), { fetch: alternate });
  await client.connect(transport);
  assert.equal(client.getInstructions(), "Shows what it was called with.");
  const { tools } = await client.listTools();
  assert.deepEqual(new Set(tools.map((tool) => tool.name)), new Set(calls.map(([name]) => name)));
  for (const [name, input, expected] of calls) {
    const result = await client.callTool({ name, arguments: input });
    assert.deepEqual(result.structuredContent ?? null, expected);
    assert.equal(result.isError, name === "test_error_handling");
    if (expected) assert.deepEqual(JSON.parse(result.content[0].text), expected);
  }
  console.log(transport.protocolVersion);
  await client.close();
}
