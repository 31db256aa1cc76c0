// Calls every method of the kitchen sink.

import { collect, equal, inBrowser, rejects } from "./check.ts";
import { type NewGood, ShopClient, attempt } from "./clients/kitchen_sink.ts";

export async function callShop(baseUrl?: string) {
  const api = new ShopClient({ baseUrl, bearer: async () => "secret" });
  const draft: NewGood = { name: "Candle", price: { amount: 2n ** 63n - 1n, currency: "CNY" } };
  const { good, location, remaining } = await api.postGoods({ good: draft });
  const { id } = good;
  equal([location, remaining, good.price], ["/goods/8", 3, draft.price]);
  equal(good.homepage satisfies string | null, null);
  equal((await api.getGoods()).total, 2);
  equal((await api.getGoods({ query: { nameLike: "Can", size: 1 } })).items, [good]);
  equal(await api.goodsByIds({ ids: [id, 99] }), { 8: good });
  equal((await api.getGood({ id, currency: "CHF" })).price.currency, inBrowser ? "CNY" : "CHF");
  await api.changePrice({ id, price: { amount: 1, currency: "EUR" } });
  equal((await api.renameGood({ id, name: "a&b=c +%2C", dryRun: true })).name, "a&b=c +%2C");
  equal(await api.oldGoods(), ["Lantern", "Candle"]);
  equal(await api.describe({ id, description: "é\n中" }), 3);
  equal(await api.import({ data: new Uint8Array(9).subarray(4) }), 5);
  equal(await api.postPayment({ payment: "cash" }), { kind: "nothing" });
  const receipt = await api.postPayment({ payment: { card: { number: "12", holder: "" } } });
  equal(receipt.kind === "paper" && receipt.detail.number, 2);
  const shapes = [{ radius: 1e20 }, { width: 0.1 + 0.2, height: 2 }, '\\"12345678901234567890'];
  equal(await api.postShapes({ shapes }), shapes);
  equal(await collect(api.watch({ count: 1 })), [{ type: "opened" }]);

  const name = "größe #1;.png";
  const file = new File(["12345"], name, { type: "image/png" });
  const form = { id, cover: new Blob(["x"]), more: [file], caption: "c", details: { madeBy: "" } };
  equal((await api.addPictures(form))[1], { name, size: 5, type: "image/png" });
  const picture = await api.getPicture({ id, name }, { headers: { range: "bytes=1-2" } });
  equal([picture.fileName, picture.contentType, picture.size], [name, "image/png", 2]);
  equal(await (await picture.blob()).text(), "23");

  equal((await api.getMe({ headers: { from: "a@b.c" } })).email, "a@b.c");
  equal((await api.getStaff({ basic: { user: "ada", password: "secret" } })).total, 1);
  equal((await attempt(api.getMe({ bearer: null }))).error?.status, 401);
  equal((await attempt(api.removeGood({ id }, { apiKey: "customer" }))).error?.status, 403);
  await api.removeGood({ id });

  const { error } = await attempt(api.getGood({ id: 2n ** 64n - 1n }));
  equal(error?.code === "NoGood" && error.body.id, 2n ** 64n - 1n);
  // @ts-expect-error: only `NoGood` has this field.
  equal(error?.code === "Closed" && error.body.id, false);
  for (const [call, field] of [
    [attempt(api.postGoods({ good: { ...draft, tags: ["a", ""] } })), "tags.1"],
    [attempt(api.getGoods({ query: { size: 0 } })), "size"],
    [attempt(api.addPictures({ ...form, details: { madeBy: "x".repeat(101) } })), "details.madeBy"],
  ] as const) {
    equal(Object.keys((await call).error?.fields ?? {}), [field]);
  }
  await rejects(collect(api.watch({ count: 0 })), /^ApiError.*count/);
  await rejects(api.postShapes({ shapes: [{ radius: NaN }] }), /"radius" is NaN/);
  for (const name of ["", ".", ".."]) await rejects(api.getPicture({ id, name }), /path parameter/);
}
