// Calls the services with the features that the kitchen sink lacks.

import { collect, equal, inBrowser, rejects } from "./check.ts";
import { Kind, ProbeClient, type ProbeRecordInput, attempt } from "./clients/probe.ts";
import * as wrapped from "./clients/wrapped.ts";

export async function callProbe(baseUrl?: string) {
  const api = new ProbeClient({ baseUrl });
  for (const test of [requests, results, errors, events]) await test(api);
  await retries(baseUrl);
  await outages(baseUrl);

  const call = new wrapped.WrappedClient({ baseUrl }).getByte({ value: 256 }, { timeout: 0 });
  equal((await wrapped.attempt(call)).error?.body, { code: 400 });
}

async function retries(baseUrl?: string) {
  // Each attempt takes one fault: a lost response, or a status with its `Retry-After`.
  let faults: ("lost" | [number, string?])[] = [];
  const api = new ProbeClient({
    baseUrl,
    fetch: async (url, init) => {
      const fault = faults.shift();
      if (!fault) return fetch(url, init);
      if (fault === "lost") throw (await fetch(url, init), new TypeError("lost"));
      return new Response("", { status: fault[0], headers: fault[1] ? { "retry-after": fault[1] } : {} });
    },
  });
  const text = { text: "a" };
  const first = await api.postOnce(text);
  faults = ["lost", [409, "0"]];
  equal([await api.postOnce(text), faults], [first + 1, []]);
  faults = [[503], "lost", "lost"];
  await rejects(api.postOnce(text, { idempotencyKey: `"${first}` }), /lost/);
  equal(await api.postOnce(text, { idempotencyKey: `"${first}` }), first + 2);
  await rejects(api.postOnce({ text: "b" }, { idempotencyKey: `"${first}` }), /another request/);
  await rejects(api.postOnce(text, { idempotencyKey: "ä" }), /ASCII/);
  for (const [fault, options] of [
    [[409], {}],
    [[500], {}],
    [[503], { attempts: 1 }],
    [[503, "3600"], {}],
    [[503, "50"], { timeout: 40_000 }],
  ] satisfies [[number, string?], object][]) {
    faults = [fault];
    await rejects(api.postOnce(text, options), new RegExp(String(fault[0])));
  }
  faults = ["lost"];
  await rejects(api.postParts(), /lost/);
}

async function requests(api: ProbeClient) {
  const path = { name: "a/ü ?/%2F", base: "x/y...z", head: "v1.2" };
  equal(await api.paths(path), Object.values(path));
  await rejects(api.paths({ ...path, head: "a...b" }), /separator/);
  await rejects(api.paths({ ...path, name: "a/../b" }), /path parameter/);

  equal(await api.then_(), "[] [] 20 []");
  equal(
    await api.then_({ ids: [1, 2n], kinds: [Kind.Text, 2], constructor_: 0, class: ["中", "b"] }),
    '[1, 2] [Text, Voice] 0 ["中", "b"]',
  );
  await rejects(api.then_({ class: ["a,b"] }), /separator/);

  await rejects(api.deleteSome({ ids: [] }), /empty list "ids"/);
  await rejects(api.deleteSome({ filter: { tags: [] } }), /empty list "tags"/);
  equal([await api.deleteSome(), await api.deleteSome({ ids: [1] })], [false, true]);

  equal(await api.deleteRecord(), null);
  equal(await api.deleteRecord({ record: {} }), { 'a "b"\\': null, any: null });
  const any = [2 ** 53 - 1, 2n ** 53n, -1.5e300];
  const record = { topic: null, kind: Kind.Voice, 'a "b"\\': -(2n ** 127n), any };
  equal(await api.deleteRecord({ record }), record);
  // @ts-expect-error: the field may be absent, but not null.
  ({ kind: null }) satisfies ProbeRecordInput;

  const gif = await api.putImage({ data: new Blob(["gif"], { type: "image/gif" }) });
  equal([gif.contentType, await gif.data.text()], ["image/gif", "gif"]);
  equal((await api.putImage({ data: new ArrayBuffer(1) })).contentType, "image/png");
  equal((await api.putImage({ data: gif.data, contentType: "image/x" })).contentType, "image/x");
  equal([await api.postParts(), await api.postParts({ text: "a\nb" })], ["", "a\nb"]);
  for (const note of [{ text: "a\nb", sizes: [1] }, { text: null, sizes: [] }]) {
    equal(await api.putParts({ note }), [note, false]);
    equal(await api.putParts({ note, file: new Blob(["1"]) }), [note, true]);
    equal(await api.putForm({ note }), note);
  }

  equal(await api.getCaller(), null);
  equal(await api.getCaller({ token: "t" }), "token t");
  equal(await api.getCaller({ token: () => null, apiKey: "k&" }), "key k&");
}

async function results(api: ProbeClient) {
  equal(await api.getOutcome({ name: "Json" }), { kind: "Json", status: 200, body: 1 });
  equal(await api.getOutcome({ name: "Text" }), { kind: "Text", status: 200, body: "1" });
  const [link, xTotal] = [['</a,b>; title="ü, 中"', "</c>"], 2n ** 64n - 1n];
  equal(await api.getOutcome({ name: "Empty" }), { kind: "Empty", status: 204, link, xTotal });
  equal(
    await api.getOutcome({ name: "Moved" }),
    inBrowser
      ? { kind: "opaqueredirect", status: 0 }
      : { kind: "Moved", status: 307, location: "?name=Json" },
  );
  equal((await api.getOutcome({ name: "Moved" }, { redirect: "follow" })).kind, "Json");
  equal(await api.signIn(), inBrowser ? undefined : { location: "/", setCookie: ["a=1,2", "b=3"] });
}

async function errors(api: ProbeClient) {
  for (const name of ["Listed", "Reasoned", "Busy", "Limited", "Failed", undefined]) {
    const { error } = await attempt(api.getOutcome({ name: name! }));
    equal(name, error!.code);
    switch (error?.code) {
      case "Listed":
        equal(error.body, ["Listed"]);
        break;
      case "Reasoned":
        equal(error.body.reason, "Reasoned");
        break;
      case "Busy":
        equal([error.headers.retryAfter, error.body.job], [3, 4]);
        break;
      case "Limited":
        equal(error.body, undefined);
        break;
      case "Failed":
        equal([error.status, error.body], [507, "Failed"]);
        break;
      default:
        equal(error?.body.title, "Bad Request");
    }
  }
}

async function events(api: ProbeClient) {
  const feed = await api.getCount({ fail: false, lastEventId: 1 });
  equal([feed.xLive, await collect(feed.events)], [true, [2, 3]]);
  const seen: number[] = [];
  await rejects(collect((await api.getCount({ fail: true })).events, seen), /^ApiError: no more/);
  equal(seen, [1, 2, 3]);

  const controller = new AbortController();
  const aborted = api.getStalled({}, { signal: controller.signal });
  await aborted.next();
  const waiting = aborted.next();
  controller.abort();
  await rejects(waiting, /^AbortError/);

  const [resumed, notIdempotent] = [api.getStalled(), api.postJob({ token: "t" })];
  equal([(await resumed.next()).value, (await notIdempotent.next()).value], [1, 1]);
  await api.restart();
  await rejects(notIdempotent.next(), /^TypeError/);
  equal(await collect(resumed), [2, 3]);
}

async function outages(baseUrl?: string) {
  // Each request gets the next of these streams or statuses, and after them the service's answer.
  let answers: (string | number)[] = [];
  const api = new ProbeClient({
    baseUrl,
    fetch: async (url, init) => {
      const answer = answers.shift();
      if (answer === undefined) return fetch(url, init);
      if (typeof answer === "number") return new Response("", { status: answer });
      return new Response(answer, { headers: { "content-type": "text/event-stream" } });
    },
  });
  const error = 'event: error\ndata: {"status":503,"title":"Service Unavailable","detail":"away"}\n';
  answers = [`data: 1\nid: 1\n\n${error}\n`, 503];
  equal(await collect(api.getStalled()), [1, 2, 3]);
  // A topic repeats its position before the error. That is no progress.
  answers = [`id: 1\n\n${error}\n`, `id: 1\n\n${error}\n`];
  await rejects(collect(api.getStalled({}, { reconnects: 1 })), /away/);
  equal(answers.length, 0);
  answers = [`id: 1\n\n${error}id: doudou-end\n\n`];
  await rejects(collect(api.getStalled()), /away/);
}
