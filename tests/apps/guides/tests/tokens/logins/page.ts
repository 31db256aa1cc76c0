// Uses the guide's service through its generated clients, and writes the result into the page.
import { AccountsClient } from "./accounts.ts";
import { AppsClient } from "./apps.ts";

const output = document.querySelector("output")!;
let renewals = 0;
const renew = (): Promise<unknown> => (renewals++, api.postRenewal({ keepalive: true }));
const api = new AccountsClient({ renew });

function expect(step: string, found: unknown, expected: unknown) {
  if (JSON.stringify(found) !== JSON.stringify(expected)) throw new Error(`${step}: ${JSON.stringify(found)}`);
}

const me = (client = api) => client.getMe().catch((error) => error.status ?? error.name);
const many = () => Promise.all(Array.from({ length: 20 }, () => me()));

try {
  const ada = { name: "ada", password: "correct-horse" };
  await api.postAccounts(ada);
  const wrong = await api.postLogin({ ...ada, password: "wrong" }).catch((error) => error.status);
  expect("a wrong password", [wrong, renewals], [401, 0]);
  await api.postLogin(ada);
  expect("the login", [await me(), await me(), document.cookie], ["ada", "ada", ""]);

  document.body.appendChild(document.createElement("iframe")).src = output.dataset.other!;
  expect("a form on another origin", await (await fetch("/form-status")).text(), "403");

  await fetch("/expire");
  renewals = 0;
  expect("concurrent calls", [await many(), renewals], [Array(20).fill("ada"), 1]);

  // Like tabs, these clients share only the cookies and the locks.
  await fetch("/expire");
  const tabs = [1, 2, 3].map(() => me(new AccountsClient({ renew: () => renew() })));
  expect("several tabs", [await Promise.all(tabs), await me()], [["ada", "ada", "ada"], "ada"]);

  renewals = 0;
  let count = 0;
  for await (const second of new AppsClient({ renew }).getSeconds()) {
    expect("a stream", second, ++count);
    if (renewals > 0 || count > 60) break;
  }
  expect("a stream after the expiry", renewals, 1);

  await fetch("/expire");
  let token = "old";
  const nested = new AppsClient({
    bearer: () => token,
    credentials: "omit",
    renew: async () => (token = (await nested.postTokens({ ...ada, name: await api.getMe() })).accessToken),
  });
  expect("a renewal within a renewal", (await nested.postKeys(ada)).apiKey.length, 64);

  let requests = 0;
  const counted = new AppsClient({ renew, fetch: (url, init) => (requests++, fetch(url, init)) });
  await api.postRenewal();
  const typo = await counted.postKeys({ password: "wrong" }).catch((error) => error.status);
  expect("a 401 of the method itself", [typo, requests], [401, 1]);

  await api.postLogout();
  renewals = 0;
  expect("the logout", [await many(), renewals], [Array(20).fill(401), 1]);
  const stuck = new AccountsClient({ renew: () => new Promise(() => {}), timeout: 500 });
  expect("a renewal that hangs", await me(stuck), "TimeoutError");
  output.textContent = "ok";
} catch (error) {
  output.textContent = String(error);
}
