// The entry point for Node.js, and the cases that need a replacement for `fetch`.

import { collect, equal, rejects } from "./check.ts";
import { ShopClient, attempt } from "./clients/kitchen_sink.ts";
import { SiteClient } from "./clients/site.ts";
import * as wrapped from "./clients/wrapped.ts";
import { callExample } from "./example.ts";
import { callOrdinary } from "./ordinary.ts";
import { callProbe } from "./probe.ts";
import { callShop } from "./shop.ts";

export async function run(baseUrl: string) {
  for (const test of [callExample, callShop, callProbe, callOrdinary, options, redirects, proxies, streams, bookmarks]) {
    await test(baseUrl);
  }
}

/** Returns a client that receives these responses, and the list of its requests. */
function scripted(...responses: Response[]) {
  const requests: Request[] = [];
  const fetch = async (url: string, init: RequestInit) => {
    requests.push(new Request(url, init));
    return responses.shift() ?? Promise.reject(new TypeError("offline"));
  };
  const options = { baseUrl: "http://127.0.0.1/root/", bearer: "t", headers: { a: "1", b: "1" } };
  return { api: new ShopClient({ ...options, credentials: "include", fetch }), requests };
}

/** A `fetch` that ends only when it is aborted. */
async function hang(_: string, { signal }: RequestInit): Promise<Response> {
  signal?.throwIfAborted();
  return new Promise((_, reject) => signal?.addEventListener("abort", () => reject(signal.reason)));
}

async function options() {
  const { api, requests } = scripted();
  await rejects(attempt(api.oldGoods({ headers: { B: "2" }, cache: "no-store" })), /offline/);
  const { url, credentials, cache, headers } = requests[0]!;
  equal([url, credentials, cache], ["http://127.0.0.1/root/v0/goods", "include", "no-store"]);
  equal(["a", "b", "authorization"].map((name) => headers.get(name)), ["1", "2", null]);

  const site = new SiteClient({ fetch: async () => Response.json(1) });
  equal(await site.getFile({ path: "a//b" }), 1);
  await rejects(site.getFile({ path: "/other.test/a" }), /can't start with/);

  const slow = { fetch: hang, timeout: 1 };
  await rejects(new ShopClient(slow).getMe(), /^TimeoutError.* 1 ms/);
  await rejects(new wrapped.WrappedClient(slow).getByte({ value: 1 }), / 5 ms/);
  await rejects(new wrapped.WrappedClient(slow).getByte({ value: 1 }, { timeout: 2 }), / 2 ms/);
  await rejects(new ShopClient({ ...slow, signal: AbortSignal.abort() }).getMe(), /^AbortError/);
}

async function bookmarks() {
  const name = "x-doudou-bookmark";
  const written = () => Response.json([], { headers: { [name]: "1" } });
  const { api, requests } = scripted(written(), Response.json([]), written(), Response.json([]));
  for (let count = 0; count < 4; count++) await api.oldGoods();
  const [none, first, same, second] = requests.map((it) => it.headers.get(name));
  equal([none, first !== null, same === first, second !== first], [null, true, true, true]);

  // A page calls a gateway that refuses the header. An older client has left a bookmark.
  const storage = { [`${name} http://gateway.test`]: "0.old" };
  const browser = { location: { origin: "http://page.test" }, document: {}, localStorage: storage };
  for (const [key, value] of Object.entries(browser)) Object.defineProperty(globalThis, key, { value, configurable: true });
  const seen: string[] = [];
  const fetch = async (_: string, init: RequestInit) => {
    const headers = new Headers(init.headers);
    const isTagged = /^x-doudou(-[a-z0-9]{1,8})+$/.test(headers.get("content-language") ?? "");
    seen.push(headers.has(name) ? "refused" : isTagged ? "tag" : "none");
    return headers.has(name) ? Promise.reject(new TypeError("CORS")) : Response.json([]);
  };
  const gateway = new ShopClient({ baseUrl: "http://gateway.test", fetch });
  const now = Date.now;
  try {
    await gateway.oldGoods();
    await gateway.changePrice({ id: 1, price: { amount: 1, currency: "EUR" } });
    await new ShopClient({ baseUrl: "http://other.test", fetch }).oldGoods();
    Date.now = () => now() + 300_000;
    await gateway.oldGoods();
    equal(seen, ["refused", "tag", "tag", "tag", "none"]);
    equal(Object.keys(storage), []);
  } finally {
    Date.now = now;
    for (const key of Object.keys(browser)) Reflect.deleteProperty(globalThis, key);
  }
}

function page(status: number): Response {
  return new Response("<html>", { status, headers: { "content-type": "text/html" } });
}

function moved(status: number, location: string): Response {
  return new Response(null, { status, headers: { location } });
}

async function redirects() {
  const change = (api: ShopClient) => api.changePrice({ id: 1, price: { amount: 1, currency: "EUR" } });
  const read = (api: ShopClient) => api.oldGoods();
  const download = (api: ShopClient) => api.getPicture({ id: 1, name: "a" });
  const follows = async (call: (api: ShopClient) => Promise<unknown>, ...responses: Response[]) => {
    const { api, requests } = scripted(...responses);
    await call(api);
    equal(requests.map((it) => it.redirect), responses.map(() => "manual" as const));
    return requests;
  };
  const [first, second] = await follows(change, moved(307, "//u:p@127.0.0.1/b"), Response.json({}));
  equal([second!.url, second!.method], ["http://127.0.0.1/b", first!.method]);
  equal([await second!.text(), second!.headers.get("authorization")], [await first!.text(), "Bearer t"]);
  await follows(read, moved(302, "b"), moved(303, "/c"), Response.json([]));
  await follows(download, moved(301, "/b"), page(200));

  const loop = Array.from({ length: 11 }, () => moved(308, "/b"));
  for (const [call, responses, reason] of [
    [change, [moved(301, "/b?key=1")], /to `\/b` was not followed: only 307 and 308/],
    [change, [moved(303, "/b")], /only 307 and 308/],
    [change, [moved(307, "http://u:p@127.0.0.1:81/b")], /`http:\/\/127.0.0.1:81\/b`.*another scheme/],
    [read, [moved(302, "/b"), moved(302, "https://127.0.0.1/")], /another scheme/],
    [read, [moved(302, "/\\other.test/")], /another scheme/],
    [read, [moved(302, "http://[")], /another scheme/],
    [read, loop, /limit of 10/],
    [download, [moved(302, "/login"), page(200)], /`\/login` leads to an HTML page/],
  ] as const) {
    const { api, requests } = scripted(...responses);
    await rejects(call(api), reason);
    equal<number>(requests.length, responses.length);
  }
}

async function proxies() {
  const { api } = scripted(page(502), page(200), page(200), page(200));
  const { error } = await attempt(api.getGood({ id: 1 }));
  equal([error?.code, error?.body.status, error?.message], [undefined, 502, "502 Error"]);
  await rejects(api.getMe(), /expected JSON.*text\/html/);
  await rejects(api.removeGood({ id: 1 }), /expected no body/);
  await rejects(collect(api.watch({ count: 1 })), /expected an event stream/);

  const fetch = async () => Response.json({ code: "text" }, { status: 502 });
  const foreign = await wrapped.attempt(new wrapped.WrappedClient({ fetch }).getByte({ value: 1 }));
  equal([foreign.error?.status, foreign.error?.body], [502, undefined]);
}

/** Returns an event stream that arrives byte by byte. */
function stream(text: string, cancel = () => {}): Response {
  const bytes = Array.from(new TextEncoder().encode(text));
  const body = new ReadableStream({
    pull: (it) => (bytes.length ? it.enqueue(Uint8Array.from(bytes.splice(0, 1))) : it.close()),
    cancel,
  });
  return new Response(body, { headers: { "content-type": "text/event-stream; charset=utf-8" } });
}

async function streams() {
  const watch = (api: ShopClient) => collect<unknown>(api.watch({ count: 1 }, { reconnects: 2 }));
  const text = '\ufeffdata: ["中",\ndata:1]\n\n:\n\nevent: ping\ndata: x\n\nevent: end\n\n';
  for (const end of ["\n", "\r\n", "\r"]) {
    equal(await watch(scripted(stream(text.replaceAll("\n", end))).api), [["中", 1]]);
  }

  const broken = () => stream("data: 1\nid: a\n\nid: b\ndata: 2");
  const { api, requests } = scripted(broken(), page(503), stream("data: 2\n\nevent: end\n\n"));
  equal(await watch(api), [1, 2]);
  equal(requests.map((it) => it.headers.get("last-event-id")), [null, "a", "a"]);

  const limited = (seconds?: string) =>
    new Response("", { status: 429, headers: seconds ? { "retry-after": seconds } : {} });
  const start = performance.now();
  equal(await watch(scripted(broken(), limited("2"), stream("data: 2\n\nevent: end\n\n")).api), [1, 2]);
  // The pauses without `Retry-After` add up to 750 ms at most.
  equal(performance.now() - start >= 2000, true);

  for (const [{ api, requests }, error, count] of [
    [scripted(stream("data: 1\n\n")), /broke off/, 1],
    [scripted(limited("0")), /429/, 1],
    [scripted(broken(), limited()), /429/, 2],
    [scripted(broken(), limited("61")), /429/, 2],
    [scripted(broken(), limited("0"), limited("0")), /429/, 3],
    [scripted(broken(), page(401)), /401/, 2],
    [scripted(broken()), /offline/, 3],
  ] as const) {
    await rejects(watch(api), error);
    equal(requests.length, count);
  }

  let cancelled = 0;
  for await (const _ of scripted(stream(text, () => void cancelled++)).api.watch({ count: 1 })) break;
  equal(cancelled, 1);
}
