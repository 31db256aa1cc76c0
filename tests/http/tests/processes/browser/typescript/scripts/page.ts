// The script of the page. Its query has the URLs of services with other origins.

import { equal, rejects } from "./check.ts";
import { ShopClient } from "./clients/kitchen_sink.ts";
import { ProbeClient } from "./clients/probe.ts";
import { callExample } from "./example.ts";
import { callProbe } from "./probe.ts";
import { callShop } from "./shop.ts";

const other = (name: string) => new URLSearchParams(location.search).get(name)!;

await callExample();
await callShop();
await callProbe();

await callExample(other("users"));
await callShop(other("shop"));
await rejects(new ShopClient({ baseUrl: other("closed") }).oldGoods(), /Failed to fetch/);

/** Returns a client that sends each call to this path, so that it gets an undeclared redirect. */
const via = (path: string) => new ProbeClient({ fetch: (_, init) => fetch(path, init) });
equal<unknown>(await via("/outcome?name=Moved").getCaller(), 1);
await rejects(via("/sign/in").restart(), /browser hides its target/);
const abroad = via(`/outcome?name=${other("shop")}/v0/goods`);
await rejects(abroad.getCaller(), /Failed to fetch/);
equal(Array.isArray(await abroad.getCaller({ redirect: "follow" })), true);

/** Lists the events of an `EventSource` until the browser closes it. */
function listen(url: string, afterFirst?: () => void): Promise<string> {
  const [source, seen] = [new EventSource(url), [] as string[]];
  source.onmessage = ({ data }) => seen.push(data) === 1 && afterFirst?.();
  source.addEventListener("end", () => seen.push("end"));
  return new Promise((resolve) => {
    source.onerror = (event) => {
      if (event instanceof MessageEvent) seen.push(JSON.parse(event.data).detail);
      if (source.readyState === source.CLOSED || seen.length > 4) resolve(seen.join());
    };
  });
}

const finished = ["/count?fail=false", "/count?fail=true", `${other("shop")}/events?count=1`];
const expected = ["1,2,3,end", "1,2,3,no more", '{"type":"opened"},end'];
equal(await Promise.all(finished.map((url) => listen(url))), expected);
equal(await listen("/stalled", () => new ProbeClient().restart()), "1,2,3,end");
