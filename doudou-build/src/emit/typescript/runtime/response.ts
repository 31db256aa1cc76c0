/** A file whose content has not been read yet. */
export interface Download {
  /** The name that the service suggests. */
  fileName: string | undefined;
  contentType: string | undefined;
  /** The length in bytes, if it is known. */
  size: number | undefined;
  /** Reads the whole content. */
  blob(): Promise<Blob>;
  /** The response. Its `body` is the content as a stream. */
  response: Response;
}

async function readDownload(response: Response): Promise<Download> {
  const { headers } = response;
  const disposition = headers.get("content-disposition") ?? "";
  const encoded = /filename\*=utf-8'[^']*'([^;"\s]+)(;[^"]*)?$/i.exec(disposition)?.[1];
  const plain = /filename=(?:"([^"]*)"|([^;\s]+))/i.exec(disposition);
  const size = headers.has("content-encoding") ? null : headers.get("content-length");
  return {
    fileName: encoded ? decodeURIComponent(encoded) : (plain?.[1] ?? plain?.[2]),
    contentType: headers.get("content-type") ?? undefined,
    size: size === null ? undefined : Number(size),
    blob: () => response.blob(),
    response,
  };
}

async function readJson<T>(response: Response): Promise<T> {
  if (response.status === 204) throw new TypeError("the call succeeded with a 204, which has no result");
  const json = tryJson(await response.text());
  if (json === undefined) throw unexpected(response, "JSON");
  return json as T;
}

async function readNullable<T>(response: Response): Promise<T> {
  return response.status === 204 ? (null as T) : readJson(response);
}

/** Go writes an empty list as `null`. */
async function readList<T>(response: Response): Promise<T> {
  return (await readJson<T | null>(response)) ?? ([] as T);
}

/** Go writes an empty map as `null`. */
async function readMap<T>(response: Response): Promise<T> {
  return (await readJson<T | null>(response)) ?? ({} as T);
}

/** Unlike `response.text()`, it keeps a byte order mark, and replaces no invalid byte. */
async function readText(response: Response): Promise<string> {
  const bytes = new Uint8Array(await response.arrayBuffer());
  if (/;\s*charset\s*=\s*"?iso-8859-1"?\s*(;|$)/i.test(response.headers.get("content-type") ?? "")) {
    return Array.from(bytes, (byte) => String.fromCharCode(byte)).join("");
  }
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    throw new TypeError("the body of the response isn't UTF-8");
  }
}

/** Throws for an HTML page, with which the server of a single-page application answers unknown paths. */
async function readNothing(response: Response): Promise<undefined> {
  const text = (await response.text()).trim().toLowerCase();
  // Flask, Express and PHP label every response as HTML by default.
  const phrase = response.status === 201 ? "created" : response.status === 202 ? "accepted" : "ok";
  const isConfirmation = ["", "ok", phrase].includes(text) || tryJson(text) !== undefined;
  const isLabelled = hasType(response, "text/html", "application/xhtml+xml") && !isConfirmation;
  if (response.ok && (isLabelled || /^<(!doctype html|html|head|body)/.test(text))) {
    throw unexpected(response, "no body");
  }
  return undefined;
}

type ApiParser = (text: string) => unknown;

function optionalHeader<T>(response: Response, name: string, parse: ApiParser): T | undefined {
  const value = response.headers.get(name);
  if (value === null) return undefined;
  return parse(new TextDecoder().decode(Uint8Array.from(value, (it) => it.charCodeAt(0)))) as T;
}

function headerList<T>(response: Response, name: string, parse: ApiParser): T[] {
  if (name === "set-cookie") return (response.headers.getSetCookie?.() ?? []).map(parse) as T[];
  const value = optionalHeader<string>(response, name, String) ?? "";
  // `fetch` joins the lines with commas. The commas of a challenge come before a `name=`.
  const item = name.endsWith("-authenticate")
    ? /(?:"(?:\\.|[^"\\])*"|,(?=\s*[\w-]+=)|[^,])+/g
    : /(?:"(?:\\.|[^"\\])*"|<[^>]*>|[^,])+/g;
  return (value.match(item) ?? []).flatMap((it) => it.trim() || []).map(parse) as T[];
}

function requiredHeader<T>(response: Response, name: string, parse: ApiParser): T {
  const value = optionalHeader<T>(response, name, parse);
  if (value !== undefined) return value;
  throw new TypeError(`the response header "${name}" is missing, or is not exposed by CORS`);
}

/** Whether the status is the given one, is in a class such as "4XX", or is any error. */
function hasStatus({ status }: Response, wanted: number | string): boolean {
  if (wanted === "default") return status >= 400;
  return wanted === status || wanted === `${Math.floor(status / 100)}XX`;
}

function hasType(response: Response, ...ranges: string[]): boolean {
  return isType(response.headers.get("content-type") ?? "", ranges);
}

function isType(type: string, ranges: string[]): boolean {
  const essence = type.replace(/\s*;.*/, "").toLowerCase();
  return [essence, essence.replace(/\/.*/, "/*"), "*/*"].some((it) => ranges.includes(it));
}

function unexpected(response: Response, expected: string): TypeError {
  const found = `${response.status} with ${response.headers.get("content-type") ?? "no body"}`;
  return new TypeError(`expected ${expected}, but the response is a ${found}; check baseUrl`);
}

function parseNumber(text: string): unknown {
  return /^-?[1-9]\d*$/.test(text) ? parseJson(text) : Number(text.replace("inf", "Infinity"));
}

/** Gives `undefined` for a redirect in a browser, which hides its headers and body. */
function unlessHidden<T>(read: ApiOperation<T>["read"]): ApiOperation<T | undefined>["read"] {
  return async (response, source) => (response.status === 0 ? undefined : read(response, source));
}
