// Calls the service with the generated client or with `fetch`, and prints its CPU seconds.
import { argv, cpuUsage } from "node:process";
import { type Entry, type Ledger, LedgersClient } from "../../target/survey.mts";

const [baseUrl = "", side, kind] = argv.slice(2);
const [size = 0, calls = 0] = argv.slice(5).map(Number);
const client = new LedgersClient({ baseUrl });
const entry = (id: number): Entry => ({ id, text: `Invoice "${id}" for Zoë`, cents: id, tags: ["open", "2027"] });
const ledger: Ledger = { entries: Array.from({ length: size }, (_, id) => entry(id)) };

async function call(): Promise<number> {
  if (side === "doudou") return (await client.reverse({ ledger })).entries.length;
  const headers = { "content-type": "application/json" };
  const response = await fetch(`${baseUrl}/reverse`, { method: "POST", headers, body: JSON.stringify(ledger) });
  return ((await response.json()) as Ledger).entries.length;
}

async function* plainEvents(): AsyncGenerator<Entry> {
  const response = await fetch(`${baseUrl}/entries?count=${size}`);
  let rest = "";
  for await (const text of response.body!.pipeThrough(new TextDecoderStream())) {
    const lines = (rest + text).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) if (line.startsWith("data: {\"id\"")) yield JSON.parse(line.slice(6)) as Entry;
  }
}

async function events(): Promise<number> {
  let count = 0;
  for await (const _ of side === "doudou" ? client.entries({ count: size }) : plainEvents()) count += 1;
  return count;
}

/** Returns the CPU seconds of all calls. */
async function run(): Promise<number> {
  const before = cpuUsage();
  for (let done = 0; done < calls; done += 1) {
    const count = await (kind === "call" ? call() : events());
    if (count !== size) throw new Error(`${count} entries instead of ${size}`);
  }
  const { user, system } = cpuUsage(before);
  return (user + system) / 1e6;
}

// The first run lets the engine compile the code.
await run();
console.log(await run());
