// Calls every method of the example.

import { equal } from "./check.ts";
import { Dept, UsersvcClient, attempt } from "./clients/example.ts";

export async function callExample(baseUrl?: string) {
  const api = new UsersvcClient({ baseUrl });
  const user = { name: "Zoë & 中+", dept: Dept.Sales };
  const created = await api.postUser({ user });
  const { id } = created;
  equal(await api.getUser({ id }), created);
  equal(await api.getUsers({ name: user.name, dept: null }), [created]);
  equal((await api.pageUsers({ query: { filter: user } })).items, [created]);
  equal((await api.putUser({ id, user: { ...user, email: "z@b.c" } })).email, "z@b.c");
  equal((await api.moveUser({ id, dept: "support" })).dept, "support");

  const { error } = await attempt(api.postUser({ user }));
  equal(error?.code === "NameTaken" && error.body.name, user.name);
  equal(await api.deleteUser({ id }), undefined);
  equal((await attempt(api.getUser({ id }))).error?.code, "NotFound");
}
