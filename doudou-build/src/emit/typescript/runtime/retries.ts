/** The options of a call that the service runs once per `Idempotency-Key`. */
export interface KeyedCallOptions extends CallOptions {
  /** 1 to 255 printable ASCII characters. Set it to repeat a call yourself. Default: a random key. */
  idempotencyKey?: string | undefined;
  /** Maximum number of attempts, all within the call's timeout. Default: 3. */
  attempts?: number | undefined;
}

/** Makes a call with an idempotency key, and repeats it after a failure that may pass. */
async function sendKeyed<T>(
  client: ClientOptions,
  call: KeyedCallOptions | undefined,
  describe: () => ApiOperation<T>,
): Promise<T> {
  const { idempotencyKey, attempts = 3, ...options } = call ?? {};
  const [operation, headers] = [describe(), new Headers(options.headers)];
  if (idempotencyKey !== undefined || !headers.has("idempotency-key")) {
    headers.set("idempotency-key", quotedKey(idempotencyKey));
  }
  const signal = anySignal([client.signal, options.signal]);
  const limit = options.timeout ?? operation.timeout ?? client.timeout ?? 0;
  const deadline = limit > 0 ? performance.now() + limit : Number.POSITIVE_INFINITY;
  for (let count = 1, timeout = limit; ; count++) {
    let isSent = false;
    const transport = (url: string, init: RequestInit) => {
      isSent = true;
      return (client.fetch ?? fetch)(url, init);
    };
    try {
      return await send({ ...client, fetch: transport }, { ...options, headers, timeout }, () => operation);
    } catch (error) {
      const wait = isSent && count < attempts ? retryDelay(error, count) : undefined;
      if (wait === undefined || signal?.aborted || performance.now() + wait >= deadline) throw error;
      await pause(wait, signal);
      if (signal?.aborted) throw signal.reason;
      if (limit > 0) timeout = Math.max(Math.ceil(deadline - performance.now()), 1);
    }
  }
}

/** Returns a key as a header value (RFC 9651, section 3.3.3). */
function quotedKey(key: string | undefined): string {
  // A page without HTTPS has no `crypto.randomUUID`.
  const random = crypto.getRandomValues(new Uint8Array(16));
  key ??= Array.from(random, (it) => it.toString(16).padStart(2, "0")).join("");
  if (/^[ -~]{1,255}$/.test(key)) return JSON.stringify(key);
  throw new TypeError("an idempotency key must have 1 to 255 printable ASCII characters");
}

/** Returns the milliseconds before the next attempt, or `undefined` if there should be none. */
function retryDelay(error: unknown, count: number): number | undefined {
  const backoff = Math.min(125 * 2 ** count, 10_000) * (1 - Math.random() / 2);
  if (!(error instanceof ApiErrorOf)) return error instanceof TypeError ? backoff : undefined;
  const asked = retryAfter(error.response);
  // A service behind this one is overloaded, and its direct caller has retried already.
  const overloaded = error.response.headers.get("x-overloaded");
  if (error.status >= 500 && overloaded && !["node", "started"].includes(overloaded)) return undefined;
  if (Number.isNaN(asked)) return [502, 503, 504].includes(error.status) ? backoff : undefined;
  const mayPass = [409, 429, 502, 503, 504].includes(error.status) && asked <= maxRetryAfter;
  return mayPass ? Math.max(asked, backoff) : undefined;
}

/** The longest `Retry-After` that is awaited, so that a call without a timeout can't hang for hours. */
const maxRetryAfter = 60_000;

/** Returns the milliseconds that `Retry-After` asks for, or `NaN` without a valid header. */
function retryAfter(response: Response): number {
  const header = response.headers.get("retry-after") ?? "";
  const date = header.endsWith(" GMT") ? globalThis.Date.parse(header) : Number.NaN;
  return /^\d+$/.test(header) ? Number(header) * 1000 : date - globalThis.Date.now();
}
