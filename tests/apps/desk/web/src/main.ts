import { Client, ApiError } from "./api.js";

let token = "";
let isOwner = false;
let after: string | undefined;
const { tickets, notify } = new Client({ bearer: () => token });

const element = <T extends HTMLElement>(query: string) => document.querySelector<T>(query)!;
const item = (textContent: string) => Object.assign(document.createElement("li"), { textContent });

function report(error: unknown) {
  element("#error").textContent = error instanceof ApiError ? error.message : "The help desk can't be reached.";
}

function onSubmit(query: string, action: (field: (name: string) => string) => Promise<unknown>) {
  element(query).onsubmit = (event) => {
    event.preventDefault();
    const form = new FormData(element<HTMLFormElement>(query));
    action((name) => String(form.get(name))).catch(report);
  };
}

async function show(more = false) {
  const search = element<HTMLInputElement>("#search").value;
  const page = await tickets.listTickets({ search, after: more ? after : undefined });
  const items = page.items.map((row) => item(`#${row.number} ${row.subject} (${row.status}, ${row.comments} comments)`));
  element("#tickets")[more ? "append" : "replaceChildren"](...items);
  after = page.next ?? undefined;
  element("#more").hidden = !after;
  if (isOwner) element("#sent").replaceChildren(...(await notify.listDeliveries()).map((row) => item(`#${row.ticket} to ${row.target}`)));
}

onSubmit("#login", async (field) => {
  const session = await tickets.logIn({ form: { org: field("org"), email: field("email"), password: field("password") } });
  [token, isOwner] = [session.token, session.me.role === "owner"];
  element("#login").remove();
  element("main").hidden = false;
  await show();
  for await (const _ of tickets.watch({})) await show().catch(report);
});
onSubmit("#open", (field) => tickets.openTicket({ ticket: { subject: field("subject"), body: field("body") } }));
element("#search").onchange = () => show().catch(report);
element("#more").onclick = () => show(true).catch(report);
