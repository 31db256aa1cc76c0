// Starts Swagger UI. documentation.rs prepends `documents`, `credentials` and `samples`.

// Follows a JSON pointer (RFC 6901).
function at(spec, pointer) {
  const keys = pointer.split("/").slice(1).map((key) => key.replaceAll("~1", "/").replaceAll("~0", "~"));
  return keys.reduce((node, key) => node?.[key], spec);
}

// Lists some schemas with all that they refer to or combine.
function partsOf(spec, schemas) {
  const parts = new Set(schemas);
  for (const part of parts) {
    if (part?.$ref) parts.add(at(spec, part.$ref));
    for (const key of ["allOf", "oneOf", "anyOf"]) part?.[key]?.forEach((inner) => parts.add(inner));
  }
  return [...parts];
}

// Puts the properties of a sample, which arrive sorted by name, into the order of their schemas.
function ordered(spec, value, schemas) {
  if (value === null || typeof value !== "object") return value;
  const parts = partsOf(spec, schemas);
  const all = (key) => parts.flatMap((part) => part?.[key] ?? []);
  if (Array.isArray(value)) return value.map((item) => ordered(spec, item, all("items")));
  const properties = all("properties");
  const names = [...new Set([...properties, value].flatMap(Object.keys))];
  const member = (name) => [name, ordered(spec, value[name], properties.map((it) => it[name]))];
  return Object.fromEntries(names.filter((name) => Object.hasOwn(value, name)).map(member));
}

// The integers of the documents that JavaScript would round. The page holds them as strings.
const longIntegers = new Set();

// Reads a value of a document or a sample.
function withoutRounding(key, value, context) {
  if (!Number.isInteger(value) || Number.isSafeInteger(value)) return value;
  // Rounded, the limits of 64-bit integers would lie outside their range.
  if (key === "minimum" || key === "maximum") {
    return /int/.test(this.type) && Math.abs(value) >= 2 ** 63 ? undefined : value;
  }
  // Older browsers don't tell the digits.
  if (!/^-?\d+$/.test(context?.source)) return value;
  longIntegers.add(context.source);
  return context.source;
}

// Shows those integers as numbers in the sample of a body.
function withLongIntegers({ fn }) {
  const sample = fn.getSampleSchema;
  fn.getSampleSchema = (schema, type, options, example = schema?.example) => {
    if (longIntegers.has(example)) return example;
    const made = sample(schema, type, options, example);
    if (typeof made !== "string") return made;
    return made.replace(/"(-?\d+)"/g, (quoted, digits) => (longIntegers.has(digits) ? digits : quoted));
  };
}

// The provider's endpoints, if the service offers a sign-in.
const signIn = JSON.parse(document.querySelector("#sign-in")?.textContent ?? "null");
const { scope: ownScopes, ...signInQuery } = signIn?.query ?? {};
const scopes = new Set((ownScopes ?? "openid").split(" "));

// Adds the provider as an alternative to each operation that takes a bearer token.
function offerSignIn(spec) {
  if (!spec.components?.securitySchemes?.bearer) return;
  for (const operation of Object.values(spec.paths).flatMap(Object.values)) {
    if (!operation.security?.some((it) => it.bearer)) continue;
    const needed = operation["x-scopes"] ?? [];
    operation.security.unshift({ provider: needed });
    if (!ownScopes) needed.forEach((scope) => scopes.add(scope));
  }
  const { authorizationUrl, tokenUrl } = signIn;
  const flow = { authorizationUrl, tokenUrl, scopes: Object.fromEntries([...scopes].map((it) => [it, ""])) };
  const provider = { type: "oauth2", flows: { authorizationCode: flow } };
  spec.components.securitySchemes = { provider, ...spec.components.securitySchemes };
  ui.initOAuth({
    clientId: signIn.clientId,
    scopes: [...scopes],
    additionalQueryStringParams: signInQuery,
    usePkceWithAuthorizationCodeGrant: true,
  });
}

// Lets Swagger UI exchange the code that documentation_sign_in.js has received.
function finishSignIn({ data }) {
  const [pending, answer] = [window.swaggerUIRedirectOauth2, new URLSearchParams(data)];
  // The answer may be for another tab.
  if (!pending || answer.get("state") !== pending.state) return;
  delete window.swaggerUIRedirectOauth2;
  const { auth, redirectUrl } = pending;
  if (answer.has("code")) return pending.callback({ auth: { ...auth, code: answer.get("code") }, redirectUrl });
  const message = ["error", "error_description"].flatMap((name) => answer.getAll(name)).join(": ");
  pending.errCb({ authId: auth.name, source: "auth", level: "error", message });
}

// Names the MCP tool of each operation that has one, in the line that is always visible.
function markTools(spec) {
  for (const operation of Object.values(spec.paths ?? {}).flatMap(Object.values)) {
    const name = operation?.["x-tool"]?.name;
    if (name) operation.summary = [operation.summary, `MCP tool ${name}`].filter(Boolean).join(" · ");
  }
}

// OpenAPI sends a list in a form as one field for each item. Swagger UI joins the items with commas,
// unless the document spells that default out.
function explodeLists(spec) {
  const isList = (schema) => partsOf(spec, [schema]).some((part) => [part?.type].flat().includes("array"));
  for (const operation of Object.values(spec.paths ?? {}).flatMap(Object.values)) {
    for (const [type, form] of Object.entries(operation?.requestBody?.content ?? {})) {
      if (!/^(multipart\/form-data|application\/x-www-form-urlencoded)/i.test(type)) continue;
      const fields = partsOf(spec, [form.schema]).flatMap((part) => Object.entries(part?.properties ?? {}));
      for (const [name, schema] of fields) {
        if (isList(schema)) form.encoding = { [name]: { style: "form", explode: true }, ...form.encoding };
      }
    }
  }
}

// Swagger UI parses a JSON response to indent it, which rounds integers above 2^53. So a response
// that may have one is shown as text, indented if the browser can keep its digits.
function withAllDigits(ResponseBody, { React }) {
  return (props) => {
    let { content } = props;
    if (!/json/i.test(props.contentType) || typeof content !== "string" || !/[:,[\s]-?\d{16}|^-?\d{16}/.test(content)) {
      return React.createElement(ResponseBody, props);
    }
    try {
      const keep = (key, value, context) => (typeof value === "number" ? JSON.rawJSON(context.source) : value);
      content = JSON.stringify(JSON.parse(content, keep), null, 2);
    } catch {
      // The text is shown as it came.
    }
    return React.createElement(ResponseBody, { ...props, content, contentType: "text/plain" });
  };
}

// Adds the samples to a document, and makes its server URLs absolute.
function prepare(text, url, samples) {
  const spec = JSON.parse(text, withoutRounding);
  for (const [pointer, sample] of JSON.parse(samples, withoutRounding)) {
    const node = at(spec, pointer);
    // The siblings of a `$ref` are ignored.
    if (node.$ref) node.allOf = [{ $ref: node.$ref }, ...(node.allOf ?? [])];
    delete node.$ref;
    node.example = ordered(spec, sample, [node.schema ?? node]);
  }
  if (/^\.\.(\/\.\.)?$/.test(spec.servers?.[0]?.url)) {
    spec.servers = [{ url: new URL(spec.servers[0].url, url).href.replace(/\/$/, "") }];
  }
  markTools(spec);
  explodeLists(spec);
  if (signIn) offerSignIn(spec);
  return JSON.stringify(spec);
}

const dark = matchMedia("(prefers-color-scheme: dark)");
const follow = () => document.documentElement.classList.toggle("dark-mode", dark.matches);
dark.addEventListener("change", follow);
follow();
if (signIn) new BroadcastChannel("doudou-sign-in").onmessage = finishSignIn;
const ui = SwaggerUIBundle({
  ...documents,
  dom_id: "#doc",
  deepLinking: true,
  plugins: [() => ({ wrapComponents: { responseBody: withAllDigits }, afterLoad: withLongIntegers })],
  validatorUrl: null,
  oauth2RedirectUrl: new URL("doc/signed-in", location).href,
  requestInterceptor: (request) => {
    // Never send the management password to the service. Credentials come only from the "Authorize"
    // dialog.
    if (!request.loadSpec) request.credentials = credentials;
    return request;
  },
  responseInterceptor: (response) => {
    const path = Object.keys(samples).find((path) => response.url.endsWith(`/${path}`));
    if (path && response.ok && response.body?.openapi) {
      response.text = prepare(response.text, response.url, samples[path]);
    }
    return response;
  },
  onComplete: () => {
    const title = document.querySelector("#doc .info .title");
    if (title) document.title = title.firstChild.textContent;
    follow();
  },
});
