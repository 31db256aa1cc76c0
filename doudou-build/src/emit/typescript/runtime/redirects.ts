/**
 * Sends a request and follows its redirects. `fetch` itself would turn a POST into a GET, and send
 * API keys to other origins. Throws an `ApiError` for a redirect that is neither followed nor declared.
 */
async function exchange(
  client: ClientOptions,
  operation: ApiOperation<unknown>,
  url: string,
  init: RequestInit,
): Promise<Response> {
  const transport = (url: string, init: RequestInit) => fetchWithBookmark(client, operation, url, init);
  if (init.redirect) return transport(url, init);
  const isSafe = ["GET", "HEAD"].includes(operation.method);
  let redirect: Response | undefined;
  let isTemporary = false;
  for (let count = 0; ; count++) {
    let response = await transport(url, { ...init, redirect: "manual" });
    if (isDeclaredRedirect(response, operation)) return response;
    if (response.type === "opaqueredirect") {
      [redirect, isTemporary] = [response, true];
      const page = globalThis.location?.origin;
      if (!isSafe || parseUrl(url, page)?.origin !== page) {
        throw refusal(redirect, 'was not followed: a browser hides its target; check baseUrl, or pass `redirect: "follow"`');
      }
      // In this mode, the browser itself refuses a target of another origin.
      response = await transport(url, { ...init, redirect: "follow", mode: "same-origin" });
    }
    const { status, headers } = response;
    const location = [301, 302, 303, 307, 308].includes(status) ? headers.get("location") : null;
    if (location === null) {
      const isPage = response.ok && hasType(response, "text/html", "application/xhtml+xml");
      const isNoticed = !operation.anyBody || headers.has("content-disposition");
      if (!redirect || !isTemporary || !isPage || isNoticed) return response;
      await response.body?.cancel();
      throw refusal(redirect, "leads to an HTML page, such as a sign-in form");
    }
    await response.body?.cancel();
    const from = parseUrl(response.url || url);
    const target = from && parseUrl(location, from);
    if (!target || target.origin !== from.origin) {
      throw refusal(response, "was not followed: it has another scheme, host or port than baseUrl");
    }
    // After a change to GET, a success would not mean that the write was processed.
    if (!isSafe && status < 307) {
      throw refusal(response, "was not followed: only 307 and 308 keep the method and body");
    }
    if (count === 10) throw refusal(response, "was not followed: the limit of 10 redirects is reached");
    target.username = target.password = "";
    [url, redirect] = [target.href, response];
    isTemporary ||= status !== 301 && status !== 308;
  }
}

/**
 * Sends a request, so that the service's read replicas show it all earlier writes. A gateway's CORS
 * rules may refuse the bookmark's own header, so a private-use language tag carries it too.
 */
async function fetchWithBookmark(
  client: ClientOptions,
  operation: ApiOperation<unknown>,
  url: string,
  init: RequestInit,
): Promise<Response> {
  const name = "x-doudou-bookmark";
  const page = globalThis.location?.origin;
  const origin = parseUrl(url, page)?.origin;
  const key = `${name} ${origin}`;
  const own = storedBookmark(key);
  const all = (own + storedBookmark(name)).match(/[a-z0-9]{1,8}/g)?.join("-");
  const mayCross = page !== undefined && (origin !== page || init.redirect === "follow");
  const plain = new Headers(init.headers);
  const isDeclared = Object.keys(operation.headers ?? {}).some((it) => it.toLowerCase() === "content-language");
  if (all && mayCross && !isDeclared && !plain.has("content-language")) plain.set("content-language", `x-doudou-${all}`);
  const full = new Headers(plain);
  if (all) full.append(name, all);
  const transport = async (headers: Headers) => (client.fetch ?? fetch)(url, { ...init, headers });
  let response: Response;
  if (mayCross && own && ["GET", "HEAD"].includes(operation.method)) {
    // Older services know only the header. Its refusal looks like any network error, so only a
    // request that can be repeated tries it.
    response = await transport(full).catch((error) => (error instanceof TypeError ? transport(plain) : Promise.reject(error)));
  } else {
    response = await transport(mayCross ? plain : full);
  }
  // Any new text serves. That of the response would be old if it came from a cache.
  if (response.headers.has(name)) for (const it of [key, name]) storedBookmark(it, Math.random().toString(36));
  return response;
}

/**
 * Stores or returns a bookmark. All clients of a program share it, and so do the tabs of a site. It
 * expires after five minutes, when each replica in use has the write.
 */
function storedBookmark(key: string, latest?: string): string {
  const texts: string[] = [];
  try {
    for (const isShared of globalThis.document ? [false, true] : [false]) {
      const store = (isShared ? globalThis.localStorage : globalThis) as unknown as Record<string, string>;
      // Older clients store no time.
      const [text, time] = (latest ?? store[key] ?? "").split("@");
      if (time && !(Math.abs(globalThis.Date.now() - Number(time)) < 300_000)) delete store[key];
      else if (text) texts.push(text);
      if (text && !time) store[key] = `${text}@${globalThis.Date.now()}`;
    }
  } catch {
    // The browser forbids storage.
  }
  return texts.join("");
}

/** Whether a redirect is a result of the method. A browser reports any redirect as status 0. */
function isDeclaredRedirect(response: Response, { redirects = [] }: ApiOperation<unknown>): boolean {
  return redirects.some((it) => (response.status === 0 ? it !== 304 : hasStatus(response, it)));
}

function parseUrl(url: string, base?: string | URL): URL | undefined {
  try {
    return new URL(url, base);
  } catch {
    return undefined;
  }
}

/** Returns the error for a redirect. It omits the credentials and the query of the location. */
function refusal(response: Response, reason: string): Error {
  const location = response.headers.get("location")?.replace(/[?#].*|(\/\/)[^/?#]*@/g, "$1");
  const detail = `the redirect ${location ? `to \`${location}\` ` : ""}${reason}`;
  const problem = { title: response.statusText || "Redirect", status: response.status, detail };
  return new ApiErrorOf(response, problem, undefined, errorFormat ? undefined : problem, {});
}
