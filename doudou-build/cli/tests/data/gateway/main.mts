import { ApiError, Client, type Tree, attempt } from "./api.mjs";

const api = new Client({ baseUrl: "ORIGIN" });
const tree: Tree = { children: [] };
const errors = [(await attempt(api.people.find({ tree }))).error, (await attempt(api.wares.find({ tree }))).error];
console.log(await api.people.card({ id: "a/b" }), await api.wares.home());
console.log(errors.map((error) => error instanceof ApiError && error.status).join());
// @ts-expect-error: the method is private.
api.wares.costs;
