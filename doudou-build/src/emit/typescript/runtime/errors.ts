/** Problem details (RFC 9457). */
export interface Problem {
  type?: string;
  title: string;
  status: number;
  detail?: string;
  instance?: string;
  code?: string;
  /** The code in the envelope, if the service has one. */
  envelopeCode?: number | string;
  /** The invalid parts of the request. */
  errors?: { detail: string; pointer?: string; parameter?: string; in?: string; rule?: string; min?: number; max?: number }[];
}

/** An error response with the code `C`, the body `B` and the declared headers `H`. */
export class ApiErrorOf<C, B, H = object> extends Error {
  override readonly name = "ApiError";
  /** The name of the declared error, or `undefined` for any other error. */
  readonly code: C;
  readonly status: number;
  readonly body: B;
  /** The headers that the error declares. `response.headers` has all of them. */
  readonly headers: H;
  /** The first message for each invalid field, by a path such as `price.amount` or `tags.0`. */
  readonly fields: Record<string, string> = Object.create(null);
  /** The problem details, or a substitute if the body is something else. */
  readonly problem: Problem;
  /** The response. Its body has been read. */
  readonly response: Response;

  constructor(response: Response, problem: Problem, code: C, body: B, headers: H) {
    super(problem.detail || `${problem.status} ${problem.title}`);
    this.code = code;
    this.status = problem.status;
    this.body = body;
    this.headers = headers;
    this.problem = problem;
    this.response = response;
    for (const { parameter, pointer, detail } of Array.from(problem.errors ?? [])) {
      const keys = pointer?.split("/").slice(1) ?? [];
      const path = keys.map((key) => key.replace(/~1/g, "/").replace(/~0/g, "~"));
      this.fields[(parameter ? [parameter, ...path] : path).join(".")] ??= detail;
    }
  }
}

/** After `error instanceof ApiError`, `switch (error.code)` narrows the error. */
export const ApiError = ApiErrorOf as unknown as abstract new () => ApiError;

/** Returns an error response instead of throwing it. Network errors and aborts are still thrown. */
export async function attempt<T, E>(
  call: ApiCall<T, E>,
): Promise<{ data: T; error: undefined } | { data: undefined; error: E }> {
  try {
    return { data: await call, error: undefined };
  } catch (error) {
    if (error instanceof ApiErrorOf) return { data: undefined, error: error as E };
    throw error;
  }
}

/** A declared error. Without `status`, it is sent as problem details with this code. */
interface ApiErrorCase {
  code?: string;
  status?: number | string;
  types?: string[];
  body?: "json" | "text" | "bytes";
  shape?: ApiShape;
  headers?: (response: Response) => object;
}

/** The name of a JSON type, a list of allowed values, or the required members of an object. */
type ApiShape = string | unknown[] | { [key: string]: ApiShape };

/** Returns the first declared error that the response matches, or else an undeclared one. */
function toError(response: Response, bytes: ArrayBuffer, declared: ApiErrorCase[]): Error {
  const text = new TextDecoder().decode(bytes);
  const json = tryJson(text);
  const { status, statusText } = response;
  const problemType = "application/problem+json";
  // All members of problem details are optional.
  const sent = hasType(response, problemType) && fits(json, {}) ? (json as Partial<Problem>) : undefined;
  const detail = hasType(response, "text/html") ? "" : text.slice(0, 200);
  const problem = { title: statusText || "Error", ...(sent ?? { detail }), status };

  const bodies = { json, text, bytes: new Blob([bytes]) };
  // The router's 404 is never a declared error.
  const possible = response.headers.has("x-doudou-no-route") ? [] : declared;
  const candidates = possible.concat(errorFormat ?? []).filter((it) => {
    if (!it.status) return sent && sent.code === it.code;
    if (!hasStatus(response, it.status) || (sent && !it.types?.includes(problemType))) return false;
    return it.body ? fits(bodies[it.body], it.shape ?? "any") : !text;
  });
  const preferred = candidates.filter((it) => !it.types || hasType(response, ...it.types));
  for (const it of [...preferred, ...candidates]) {
    try {
      const body = it.status ? it.body && bodies[it.body] : problem;
      return new ApiErrorOf(response, problem, it.code, body, it.headers?.(response) ?? {});
    } catch {
      // A required header is missing, so the response is another error.
    }
  }
  return new ApiErrorOf(response, problem, undefined, errorFormat ? undefined : problem, {});
}

function fits(value: unknown, shape: ApiShape): boolean {
  if (Array.isArray(shape)) return shape.includes(value);
  if (shape === "any") return value !== undefined;
  const type = value === null ? "null" : Array.isArray(value) ? "array" : typeof value;
  if (typeof shape === "string") return shape === (type === "bigint" ? "number" : type);
  const members = value as Record<string, unknown>;
  return type === "object" && Object.entries(shape).every(([key, it]) => fits(members[key], it));
}

function isProblem(value: unknown): value is Problem {
  return fits(value, { title: "string", status: "number" });
}

function tryJson(text: string): unknown {
  try {
    return parseJson(text);
  } catch {
    return undefined;
  }
}
