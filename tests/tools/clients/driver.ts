// Makes the calls on standard input with the client of hey-api; see check.py.

import { json } from "node:stream/consumers";
import * as api from "./api";
import { client } from "./api/client.gen";

/** The input of a call. Each operation uses some of the fields. */
interface Call {
  operation: string;
  id: number;
  ids: number[];
  count: number;
  text: string;
  dryRun: boolean;
  currency: api.Currency;
  details: api.PictureDetails;
  files: { name: string; data: string }[];
  good: api.NewGood;
  payment: api.Payment;
  price: api.Money;
  query: api.GetGoodsData["query"];
  shapes: api.Shape[];
}

type Result = { response?: { status: number }; data?: unknown; error?: unknown };

const operations: Record<string, (call: Call) => Promise<Result>> = {
  get_goods: ({ query }) => api.getGoods({ query }),
  goods_by_ids: ({ ids }) => api.goodsByIds({ query: { ids } }),
  change_price: ({ id, price }) => api.changePrice({ path: { id }, body: price }),
  rename_good: ({ id, text, dryRun }) => api.renameGood({ path: { id }, query: { dryRun }, body: { name: text } }),
  remove_good: ({ id }) => api.removeGood({ path: { id } }),
  describe: ({ id, text }) => api.describe({ path: { id }, body: text }),
  post_payment: ({ payment }) => api.postPayment({ body: payment }),
  post_shapes: ({ shapes }) => api.postShapes({ body: shapes }),
  get_staff: () => api.getStaff({ auth: "ada:secret" }),
  get_me: () => api.getMe(),
  old_goods: () => api.oldGoods(),

  async get_good({ id, currency }) {
    // hey-api leaves cookies to the browser.
    const headers = { "accept-language": "de", cookie: `currency=${currency}` };
    const result = await api.getGood({ path: { id }, headers });
    const { error } = result;
    if (error && !("code" in error && error.code === "NoGood" && error.id === id)) throw error;
    return result;
  },

  async post_goods({ good }) {
    const result = await api.postGoods({ body: good });
    return { ...result, data: [result.response?.headers.get("location"), result.data] };
  },

  add_pictures({ id, text, files, details }) {
    const [cover, ...more] = files.map(
      ({ name, data }) => new File([Uint8Array.from(Buffer.from(data, "base64"))], name, { type: "image/png" }),
    );
    return api.addPictures({ path: { id }, body: { cover, more, caption: text, details } });
  },

  async get_picture({ id, text }) {
    const { response, data } = await api.getPicture({ path: { id, name: text }, throwOnError: true });
    return { response, data: Buffer.from(await data.arrayBuffer()).toString("base64") };
  },

  async watch({ count }) {
    const { stream } = await api.watch({ query: { count }, sseMaxRetryAttempts: 1 });
    const data: api.ShopEvent[] = [];
    for await (const event of stream) data.push(event);
    // The stream hides its status, and yields nothing unless the request succeeded.
    return { response: { status: 200 }, data };
  },
};

async function main() {
  client.setConfig({ baseUrl: process.argv[2], auth: "secret" });
  const results = [];
  for (const call of (await json(process.stdin)) as Call[]) {
    const { response, data, error } = await operations[call.operation](call);
    if (!response) throw error;
    results.push([response.status, response.status === 204 ? null : (error ?? data)]);
  }
  console.log(JSON.stringify(results));
}

void main();
