// Serves the page, and passes all other requests to the replicas in turn. A second origin serves a
// form. It differs only in its port, so the browser does send the cookies with that form.
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, request as forward } from "node:http";
import { stripTypeScriptTypes } from "node:module";

const replicas = process.argv.slice(1);
let turn = 0;
const forms = Promise.withResolvers();

async function serve(handle) {
  const server = createServer(handle).listen(0, "127.0.0.1");
  await once(server, "listening");
  return `http://127.0.0.1:${server.address().port}`;
}

const reply = (response, type, text) => response.setHeader("content-type", type).end(text);

const other = await serve((_, response) => {
  const form = `<form method="post" action="${own}/keys"><input name="password" value="correct-horse"></form>`;
  reply(response, "text/html", `${form}<script>document.forms[0].submit()</script>`);
});

const own = await serve(async (request, response) => {
  const { url, method, headers } = request;
  if (url === "/") {
    const page = `<output data-other="${other}"></output><script type="module" src="page.ts"></script>`;
    return reply(response, "text/html", page);
  }
  if (/^\/\w+\.ts$/.test(url)) {
    return reply(response, "text/javascript", stripTypeScriptTypes(readFileSync(`.${url}`, "utf8")));
  }
  if (url === "/form-status") return reply(response, "text/plain", await forms.promise);
  if (url === "/expire") return response.setHeader("set-cookie", "__Host-session=old; Path=/; Secure; HttpOnly").end();
  const upstream = forward(replicas[turn++ % replicas.length] + url, { method, headers }, (answer) => {
    if (headers.origin === other) forms.resolve(String(answer.statusCode));
    answer.pipe(response.writeHead(answer.statusCode, answer.headers));
  });
  request.pipe(upstream.on("error", () => response.destroy()));
});

console.log(own, other);
process.stdin.on("end", () => process.exit()).resume();
