/** The JSON object around a result or an error, with the codes of one method. */
interface ApiEnvelope {
  code: string;
  message?: string;
  data: string;
  success: number | string;
  /** The codes of errors that have none of their own, each with its status if it has only one. */
  defaults: { code: number | string; status?: number }[];
  variants: { name: string; code: number | string; first: number; last: number }[];
}

/** Returns options whose `fetch` replaces each envelope by its data, or by problem details. */
function inEnvelope(client: ClientOptions, declared: ApiEnvelope): ClientOptions {
  return { ...client, fetch: async (url, init) => openEnvelope(await (client.fetch ?? fetch)(url, init), declared) };
}

async function openEnvelope(response: Response, declared: ApiEnvelope): Promise<Response> {
  const hasBody = response.ok ? ![204, 205].includes(response.status) : response.status >= 400;
  if (!hasBody || (!response.ok && hasType(response, "application/problem+json", "text/html"))) return response;
  const hidden = response.status === 200 ? Number(response.headers.get("x-doudou-status")) : 0;
  const status = hidden >= 400 && hidden <= 599 ? hidden : response.status;
  const bytes = await response.arrayBuffer();
  const members = (tryJson(new TextDecoder().decode(bytes)) ?? {}) as Record<string, unknown>;
  const code = members[declared.code];
  const headers = new Headers(response.headers);
  if (!["number", "bigint", "string"].includes(typeof code)) {
    if (status < 400) throw unexpected(response, `an envelope with "${declared.code}"`);
    return new Response(bytes, { status, statusText: response.statusText, headers });
  }
  // Some servers send "0" where they document 0.
  const isCode = (other: number | string) => String(other) === String(code);
  const data = members[declared.data];
  if (status < 400 && isCode(declared.success)) return new Response(stringifyJson(data), { status, headers });

  // Another kind of server sends its errors with a success status, and hides no other.
  const known = status >= 400 ? status : undefined;
  const candidates = declared.variants.filter((it) => isCode(it.code) && (!known || (it.first <= known && known <= it.last)));
  const variant = candidates.length === 1 && !headers.has("x-doudou-no-route") ? candidates[0] : undefined;
  const usual = declared.defaults.find((it) => isCode(it.code));
  const implied = usual ? (usual.status ?? 400) : /^[45]\d\d$/.test(String(code)) ? Number(code) : 400;
  const message = declared.message === undefined ? undefined : members[declared.message];
  // A field with the name of a member of problem details gets an underscore.
  const reserved = ["type", "title", "status", "detail", "instance", "code", "errors"];
  const fields = Object.entries(fits(data, {}) ? (data as object) : {});
  const problem = {
    ...Object.fromEntries(fields.map(([key, value]) => [reserved.includes(key) ? `${key}_` : key, value])),
    title: "Error",
    detail: typeof message === "string" ? message : undefined,
    code: variant?.name,
    envelopeCode: code,
  };
  headers.set("content-type", "application/problem+json");
  return new Response(stringifyJson(problem), { status: known ?? variant?.first ?? implied, headers });
}
