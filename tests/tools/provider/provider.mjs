// oidc-provider on a free loopback port. A test controls it through standard input: each line is an
// expression, and its value is printed as a line of JSON. The program ends with its input.
import { createHash, createPublicKey, generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { createInterface } from "node:readline";
import { SignJWT, UnsecuredJWT } from "jose";
import Provider from "oidc-provider";

// Standard output belongs to the answers.
console.info = console.warn = () => {};

const audience = "https://orders.example.com";

// Settings that a test may assign. `redirect` and `methods` take effect with `rebuild()`.
let outage = false;
let published = null; // replaces the list of public keys
let lifetime = 3600;
let redirect = "http://127.0.0.1:1/signed-in";
let methods = ["client_secret_basic", "client_secret_post", "none"];

// Requests by path, including those during an outage.
const counts = {};
const count = (path) => counts[path] ?? 0;

// The published keys. The first signs.
let keys = [];
let serial = 0;
let handle;

const server = createServer((request, response) => {
  const { pathname } = new URL(request.url, url);
  counts[pathname] = count(pathname) + 1;
  if (outage) request.socket.destroy();
  else if (published && pathname === "/jwks") response.end(JSON.stringify({ keys: published }));
  else handle(request, response);
});
await once(server.listen(0, "127.0.0.1"), "listening");
const url = `http://127.0.0.1:${server.address().port}`;
const issuer = url + (process.env.ISSUER_SUFFIX ?? "");

function rebuild() {
  const service = { grant_types: ["client_credentials"], response_types: [], token_endpoint_auth_method: methods[0] };
  const provider = new Provider(issuer, {
    jwks: { keys: keys.map(({ kid, key }) => ({ ...key.export({ format: "jwk" }), kid, alg: "RS256", use: "sig" })) },
    clientAuthMethods: methods,
    clients: [
      { ...service, client_id: "shop:1", client_secret: "a+b c:d%e&f" },
      { ...service, client_id: "plain", client_secret: "plain" },
      { client_id: "doc", token_endpoint_auth_method: "none", redirect_uris: [redirect] },
    ],
    clientBasedCORS: (_, origin) => origin === new URL(redirect).origin,
    cookies: { keys: ["only for tests"] },
    pkce: { required: () => true },
    extraTokenClaims: (_, token) => ({ roles: token.accountId === "guest" ? [] : ["STAFF"] }),
    features: {
      clientCredentials: { enabled: true },
      devInteractions: { enabled: false },
      resourceIndicators: {
        defaultResource: (context) => (context.oidc.route === "token" ? audience : undefined),
        useGrantedResource: () => true,
        getResourceServerInfo: () => ({ scope: "orders:read orders:write", accessTokenFormat: "jwt" }),
      },
    },
    ttl: { ClientCredentials: () => lifetime },
  });
  // Stands in for the provider's forms: the user that `login_hint` names signs in and consents.
  provider.use(async (context, next) => {
    if (!context.path.startsWith("/interaction/")) return next();
    const { params } = await provider.interactionDetails(context.req, context.res);
    const accountId = params.login_hint;
    const grant = new provider.Grant({ accountId, clientId: params.client_id });
    grant.addOIDCScope(params.scope);
    grant.addResourceScope(params.resource ?? audience, params.scope);
    const result = { login: { accountId }, consent: { grantId: await grant.save() } };
    context.redirect(await provider.interactionResult(context.req, context.res, result));
  });
  handle = provider.callback();
}

// Signs with a new key from now on. The old keys stay published.
function rotate() {
  keys.unshift({ kid: `key-${++serial}`, key: generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey });
  rebuild();
}

function withdrawOldKeys() {
  keys = keys.slice(0, 1);
  rebuild();
}

// Runs the authorization code flow as a browser would, and returns the token response.
async function signIn(user, scope) {
  const code_verifier = "v".repeat(43);
  const shared = { client_id: "doc", redirect_uri: redirect, resource: audience };
  const code_challenge = createHash("sha256").update(code_verifier).digest("base64url");
  const query = { ...shared, response_type: "code", scope, login_hint: user, code_challenge, code_challenge_method: "S256" };
  const cookies = new Map();
  let place = new URL(`/auth?${new URLSearchParams(query)}`, url);
  while (place.origin === url) {
    const response = await fetch(place, { redirect: "manual", headers: { cookie: [...cookies.values()].join("; ") } });
    for (const cookie of response.headers.getSetCookie()) cookies.set(cookie.split("=")[0], cookie.split(";")[0]);
    if (!response.headers.has("location")) throw new Error(await response.text());
    place = new URL(response.headers.get("location"), url);
  }
  const form = { ...shared, grant_type: "authorization_code", code: place.searchParams.get("code"), code_verifier };
  return (await fetch(`${url}/token`, { method: "POST", body: new URLSearchParams(form) })).json();
}

const publicPem = () => Buffer.from(createPublicKey(keys[0].key).export({ type: "spki", format: "pem" }));
const publicJwk = () => createPublicKey(keys[0].key).export({ format: "jwk" });

// Makes a token that the provider would not issue. Without arguments, it is valid.
function token(claims = {}, header = {}) {
  const exp = Math.floor(Date.now() / 1000) + 3600;
  const all = { iss: issuer, aud: audience, sub: "ada", scope: "orders:read", exp, ...claims };
  const { kid, key } = keys[0];
  if (header.alg === "none") return new UnsecuredJWT(all).encode();
  const signer = new SignJWT(all).setProtectedHeader({ alg: "RS256", typ: "at+jwt", kid, ...header });
  // A verifier that trusts the header would take the public key for the secret.
  return signer.sign(header.alg === "HS256" ? publicPem() : key);
}

rotate();
for await (const line of createInterface({ input: process.stdin })) {
  console.log(JSON.stringify((await eval(line)) ?? null));
}
process.exit();
