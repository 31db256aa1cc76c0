// Signs in with the TypeScript client, which knows only the endpoint in URLS and its client id.
import assert from "node:assert/strict";
import { Client, StreamableHTTPClientTransport, UnauthorizedError } from "@modelcontextprotocol/client";

const redirectUrl = "http://127.0.0.1:1/signed-in";
const saved = {};
// The user first grants only this scope.
let granted = "orders:read";

const authProvider = {
  redirectUrl,
  clientMetadata: { redirect_uris: [redirectUrl] },
  clientInformation: () => ({ client_id: "doc" }),
  tokens: () => saved.tokens,
  saveTokens: (tokens) => (saved.tokens = tokens),
  codeVerifier: () => saved.verifier,
  saveCodeVerifier: (verifier) => (saved.verifier = verifier),
  discoveryState: () => saved.discovery,
  saveDiscoveryState: (discovery) => (saved.discovery = discovery),
  // Follows the provider's redirects as a browser would.
  async redirectToAuthorization(start) {
    assert.match(start.searchParams.get("scope"), /orders:write/);
    if (granted) start.searchParams.set("scope", granted);
    start.searchParams.set("login_hint", "grace");
    const cookies = [];
    let place = start;
    while (place.origin === start.origin) {
      const response = await fetch(place, { redirect: "manual", headers: { cookie: cookies.join("; ") } });
      cookies.unshift(...response.headers.getSetCookie().map((cookie) => cookie.split(";")[0]));
      assert(response.headers.has("location"), await response.text());
      place = new URL(response.headers.get("location"), place);
    }
    saved.answer = place.searchParams;
  },
};

const open = () => new StreamableHTTPClientTransport(new URL(process.env.URLS), { authProvider });
const client = new Client({ name: "test", version: "1" });
const call = async (name, input) => (await client.callTool({ name, arguments: input })).structuredContent.result;

let transport = open();
await assert.rejects(client.connect(transport), UnauthorizedError);
await transport.finishAuth(saved.answer);
transport = open();
await client.connect(transport);
assert.equal(await call("get_name", {}), "grace");

// A missing scope leads to a second sign-in.
granted = null;
await assert.rejects(call("refund", { id: 7 }), UnauthorizedError);
await transport.finishAuth(saved.answer);
assert.equal(await call("refund", { id: 7 }), 7);
await client.close();
