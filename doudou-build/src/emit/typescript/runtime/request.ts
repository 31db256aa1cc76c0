/** A credential, or a function that returns it before each request. */
export type AuthSource<T> =
  | T
  | null
  | undefined
  | (() => T | null | undefined | Promise<T | null | undefined>);

type ApiBody = { content: string | Blob | FormData | ArrayBuffer | ArrayBufferView; type?: string };

/** Returns the arguments for `fetch`. */
async function prepare(
  client: ClientOptions,
  call: CallOptions,
  operation: ApiOperation<unknown>,
): Promise<[string, RequestInit]> {
  const { method, path, body } = operation;
  const auth = await authenticate(client, call, operation.security ?? []);

  const headers = new Headers(client.headers);
  if (operation.accept) headers.set("accept", operation.accept);
  if (body?.type) headers.set("content-type", body.type);
  for (const [name, value] of entries(auth.header, operation.headers)) {
    const text = headerText(name, value);
    if (text !== undefined) headers.set(name, utf8Bytes(text));
  }
  new Headers(call.headers).forEach((value, name) => headers.set(name, value));
  if (body?.content instanceof FormData) headers.delete("content-type");
  for (const [name, value] of entries(auth.cookie, operation.cookies)) {
    const others = headers.has("cookie") ? `${headers.get("cookie")}; ` : "";
    headers.set("cookie", `${others}${name}=${cookieText(String(value))}`);
  }

  const query = urlencoded({ ...operation.query, ...auth.query });
  const url = String(client.baseUrl ?? "").replace(/\/+$/, "") + path + (query && `?${query}`);
  const init = Object.fromEntries(entries(client, call));
  return [url, { ...init, method, headers, body: body?.content ?? null } as RequestInit];
}

/** Returns the value of a header. Throws for one that would change on its way. */
function headerText(name: string, value: unknown): string | undefined {
  const items = [value].flat().map(String);
  if (items.some((item) => /^[ \t]|[ \t]$|[\0-\x08\n-\x1f\x7f]/.test(item))) {
    throw new TypeError(`the header "${name}" can't begin or end with a space, or have a control character`);
  }
  if (!Array.isArray(value)) return items[0];
  if (items.includes("")) throw new TypeError(`an item of the header "${name}" can't be empty`);
  return joined(items, ",");
}

/** Encodes a cookie only if necessary, because Go, Java and Python don't decode it. */
function cookieText(text: string): string {
  return /[^!-~]|[",;\\]|%[0-9a-f]{2}/i.test(text) ? percentEncoded(text) : text;
}

/** Encodes everything but the unreserved characters of RFC 3986. */
function percentEncoded(text: string): string {
  const encode = (sign: string) => `%${sign.charCodeAt(0).toString(16).toUpperCase()}`;
  return encodeURIComponent(text).replace(/[!'()*]/g, encode);
}

/** Returns the path of a write. Throws if the server would choose another route for it. */
function ownPath(route: string, path: string): string {
  const request = `${route.split(" ")[0]} ${path}`;
  const other = rivalRoutes.find(([, pattern]) => pattern.test(request))?.[0] ?? route;
  if (other === route) return path;
  throw new TypeError(`with these path parameters, the server would run "${other}" instead of "${route}"`);
}

/** Returns the parameters for the first of the accepted schemes that has a credential. */
async function authenticate(
  client: AuthOptions,
  call: AuthOptions,
  accepted: string[],
): Promise<{ header?: object; query?: object; cookie?: object }> {
  const options = accepted.some((scheme) => scheme in call) ? call : client;
  for (const scheme of accepted) {
    const source = (options as Record<string, AuthSource<string | object>>)[scheme];
    const credential = typeof source === "function" ? await source() : source;
    const place = authSchemes[scheme];
    if (!credential || !place) continue;
    const { user, password } = credential;
    const text = user === undefined ? credential : btoa(utf8Bytes(`${user}:${password}`));
    return { [place.in]: { [place.name]: (place.prefix ?? "") + text } };
  }
  return {};
}

/** Lists the properties that are neither `undefined` nor `null`. */
function entries(...objects: (object | undefined)[]): [string, unknown][] {
  return objects.flatMap((it) => Object.entries(it ?? {})).filter(([, value]) => value != null);
}

/** Encodes text as UTF-8, with one character per byte. */
function utf8Bytes(text: string): string {
  return Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join("");
}

function urlencoded(fields: object): string {
  const pairs = new URLSearchParams();
  for (const [name, value] of entries(fields)) {
    for (const item of [value].flat()) pairs.append(name, String(item));
  }
  // Some servers split a list at its commas before they decode it.
  return pairs.toString().replace(/%2C/g, ",");
}

/** Refuses the optional lists that are empty, because the service would take them as not given. */
function withItems<T>(fields: T, ...names: string[]): T {
  for (const [name, value] of Object.entries(fields ?? {})) {
    if (names.includes(name) && Array.isArray(value) && value.length === 0) {
      throw new TypeError(`the empty list "${name}" would arrive as absent; omit it, or skip the call`);
    }
  }
  return fields;
}

/** Joins a list into one value. An empty list is not sent. */
function joined(items: unknown[] | null | undefined, separator: string): string | undefined {
  if (items?.some((item) => String(item).includes(separator))) {
    throw new TypeError(`a list item can't contain the separator "${separator}"`);
  }
  if (items?.length === 1 && items[0] === "") throw new TypeError("the only list item can't be empty");
  return items?.length ? items.join(separator) : undefined;
}

/** Encodes a path parameter. */
function segment(value: unknown): string {
  const text = String(value ?? "");
  if (text === "") throw new TypeError("a path parameter can't be empty");
  // `fetch` resolves these segments even if they are percent-encoded, and would call another route.
  if (text === "." || text === "..") throw new TypeError('a path parameter can\'t be "." or ".."');
  return percentEncoded(text);
}

/** Encodes a path parameter that follows another one in its segment. */
function segmentAfter(separator: string, value: unknown): string {
  const text = segment(value);
  // The server splits at the last separator that leaves a value.
  const plain = decodeURIComponent(separator);
  if (!(plain + String(value)).slice(1, -1).includes(plain)) return separator + text;
  throw new TypeError(`a path parameter can't contain the separator "${plain}" before it`);
}

/** Encodes a path parameter that may contain slashes. */
function segments(value: unknown): string {
  if (/^[/\\]|(^|[/\\])\.\.?([/\\]|$)|\0/.test(String(value))) {
    throw new TypeError('a path parameter can\'t start with "/", or have a NUL or a segment "." or ".."');
  }
  return segment(value).replace(/%2F/g, "/");
}

function jsonBody(value: unknown, type = "application/json"): ApiBody {
  return { content: stringifyJson(value), type };
}

function textBody(content: string, type = "text/plain; charset=utf-8"): ApiBody {
  return { content, type };
}

/** Sends a blob with its own media type if that is accepted. */
function bytesBody(content: ApiBody["content"], ...accepted: string[]): ApiBody {
  const own = content instanceof Blob && isType(content.type, accepted) && content.type;
  const type = own || accepted.find((it) => !it.includes("*")) || "application/octet-stream";
  return { content, type };
}

function formBody(fields: object): ApiBody {
  return { content: urlencoded(fields), type: "application/x-www-form-urlencoded" };
}

function multipartBody(parts: object): ApiBody {
  const content = new FormData();
  for (const [name, value] of entries(parts)) {
    for (const item of [value].flat()) {
      if (typeof item === "object") content.append(name, item as Blob);
      // A form converts the line breaks of a string, but not those of a blob.
      else if (/[\r\n]/.test(String(item))) content.append(name, new Blob([String(item)]));
      else content.append(name, String(item));
    }
  }
  return { content };
}
