/**
 * Server-sent events, to be read with `for await`. Leaving the loop closes the connection.
 * The loop ends only if the service finishes the stream. Otherwise it throws.
 */
export type EventStream<T> = AsyncGenerator<T, void, undefined>;

async function* subscribe<T>(
  client: ClientOptions,
  call: CallOptions | undefined,
  describe: ApiSource[2],
  response?: Response,
): EventStream<T> {
  const operation = { ...describe(), accept: "text/event-stream", read: openEvents };
  const signal = anySignal([client.signal, call?.signal]);
  const reconnects = operation.idempotent ? (call?.reconnects ?? client.reconnects ?? 10) : 0;
  const headers = new Headers(call?.headers);
  let lastId = "";
  let hasValues = false;
  for (let failures = 0; ; failures++) {
    let isInterrupted = false;
    let isAtStart = true;
    let renew: ReturnType<typeof renewalFor>;
    let wait = 0;
    try {
      if (lastId) headers.set("last-event-id", utf8Bytes(lastId));
      response ??= await send(client, { ...call, headers }, () => operation);
      if (response.status === 204) return;
      renew = renewalFor(client, call ?? {}, operation.security ?? []);
      for await (const { event, data, id } of readEvents(response)) {
        if (signal?.aborted) break;
        if (event === "end") return;
        // An error after which the stream can't continue has an id.
        isInterrupted = event === "error" && id === undefined;
        if (event === "error") throw toStreamError(response, data ?? "");
        hasValues ||= data !== undefined;
        // A topic begins each response with its position, which is no progress.
        if (!isAtStart || data !== undefined) failures = 0;
        isAtStart = false;
        lastId = id ?? lastId;
        if (data !== undefined && (!event || event === "message")) yield parseJson(data) as T;
      }
      throw new TypeError("the event stream broke off before its end");
    } catch (error) {
      if (signal?.aborted) throw signal.reason;
      const needsCredentials = isInterrupted && error instanceof ApiErrorOf && error.status === 401;
      const isLimited = !response && error instanceof ApiErrorOf && error.status === 429;
      if (isLimited) wait = retryAfter(error.response);
      const isTransient =
        error instanceof ApiErrorOf
          ? (isLimited && wait <= maxRetryAfter) ||
            ((!response || isInterrupted) && [502, 503, 504].includes(error.status))
          : !(error instanceof SyntaxError);
      // Without an id, a new request would repeat or skip events.
      const mayResume = needsCredentials ? lastId || !hasValues : isTransient && lastId;
      if (!mayResume || failures >= reconnects) throw error;
      // With an optional login, the next request would be anonymous instead of refused.
      if (needsCredentials && renew && !(await unlessAborted(renew(), signal))) throw error;
    }
    response = undefined;
    const backoff = Math.min(250 * 2 ** failures, 10_000) * (1 - Math.random() / 2);
    await pause(Math.max(wait, backoff), signal);
  }
}

function toStreamError(response: Response, data: string): Error {
  const json = tryJson(data);
  const problem = isProblem(json) ? json : { status: 500, title: "Stream Error", detail: data };
  return new ApiErrorOf(response, problem, undefined, errorFormat ? undefined : problem, {});
}

async function openEvents(response: Response): Promise<Response> {
  if (response.status === 204 || hasType(response, "text/event-stream")) return response;
  await response.body?.cancel();
  throw unexpected(response, "an event stream");
}

/** Parses events (WHATWG HTML §9.2.6). A keep-alive comment is an event without fields. */
async function* readEvents(response: Response) {
  let fields: { event?: string; data?: string; id?: string } = {};
  for await (const line of readLines(response)) {
    const name = line.split(":", 1)[0] ?? "";
    const value = line.slice(name.length + 1).replace(/^ /, "");
    if (name === "data" && fields.data !== undefined) fields.data += `\n${value}`;
    else if (name === "data" || name === "event" || name === "id") fields[name] = value;
    if (line) continue;
    yield fields;
    fields = {};
  }
}

async function* readLines(response: Response) {
  const reader = response.body?.getReader();
  if (!reader) return;
  const decoder = new TextDecoder();
  let [rest, afterReturn] = ["", false];
  try {
    for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
      const text = decoder.decode(chunk.value, { stream: true });
      const lines = (afterReturn ? text.replace(/^\n/, "") : text).split(/\r\n?|\n/);
      if (text) afterReturn = text.endsWith("\r");
      lines[0] = rest + lines[0];
      rest = lines.pop() ?? "";
      yield* lines;
    }
  } finally {
    reader.cancel().catch(() => {});
  }
}

/** Waits for a number of milliseconds, or until the signal is aborted. */
function pause(time: number, signal: AbortSignal | null): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(done, time);
    signal?.addEventListener("abort", done);
    function done() {
      clearTimeout(timer);
      signal?.removeEventListener("abort", done);
      resolve();
    }
  });
}
