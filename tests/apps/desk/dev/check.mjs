// Uses the running system through its one address: node dev/check.mjs http://localhost:8080
// Members of two organisations listen while tickets are opened side by side on all replicas.
import assert from "node:assert/strict";
import { setTimeout } from "node:timers/promises";
import { Client, ApiError } from "../web/dist/api.js";
import "./sinks.mjs";

const COUNT = 20;
const baseUrl = process.argv[2];
const person = (name) => ({ name, email: `${name}@example.com`, password: "correct-horse" });

async function found(name) {
  const form = { org: `${name}-${Date.now()}`, owner: person(name) };
  const { token } = await new Client({ baseUrl }).tickets.signUp({ form });
  return new Client({ baseUrl, bearer: token });
}

async function listen(api, count) {
  const seen = [];
  for await (const update of api.tickets.watch({ lastEventId: "since-0" })) {
    if (seen.push(update.ticket) === count) return seen;
  }
}

const ada = await found("ada");
const zoe = await found("zoe");
const streams = Promise.all([listen(ada, COUNT), listen(ada, COUNT), listen(zoe, 2)]);
await ada.tickets.addMember({ role: "agent", member: person("al") });
await ada.notify.addWebhook({ url: `http://127.0.0.1:${process.env.RECEIVER_PORT ?? 2526}/`, secret: "sixteen-characters" });

const ticket = { subject: "The printer jams", body: "Again." };
const numbers = Array.from({ length: COUNT }, (_, index) => index + 1);
await Promise.all(numbers.map(() => ada.tickets.openTicket({ ticket })));
await zoe.tickets.openTicket({ ticket });
const file = await zoe.tickets.attach({ number: 1, file: new File(["paper"], "log.txt") });
assert.deepEqual(await streams, [numbers, numbers, [1, 1]]);

await assert.rejects(ada.tickets.download({ id: file.id }), ApiError);
await assert.rejects(zoe.notify.removeWebhook({ id: 1 }), ApiError);
assert.equal((await fetch(`${baseUrl}/notices`, { method: "POST" })).status, 404);

const sent = async () => (await ada.notify.listDeliveries()).filter((delivery) => delivery.sentAt).length;
for (let tries = 0; (await sent()) < 2 * COUNT; tries++) {
  assert(tries < 600, "mails or webhooks are missing");
  await setTimeout(500);
}
console.log(`ok: ${COUNT} tickets, each with its update, mail and webhook`);
process.exit();
