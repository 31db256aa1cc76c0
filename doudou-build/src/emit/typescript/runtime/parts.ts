/** Returns a multipart form with some parts and the members of a value. */
function partsBody(parts: object, value: unknown): ApiBody {
  const members = Object.entries(value ?? {}).filter(([, member]) => member !== undefined);
  const isScalar = (it: unknown) => typeof it !== "object";
  const part = (it: unknown) =>
    typeof it === "string" ? it : new Blob([stringifyJson(it)], { type: "application/json" });
  const encoded = members.map(([name, member]) => [
    name,
    Array.isArray(member) && member.length > 0 && member.every(isScalar)
      ? member.map(part)
      : part(member),
  ]);
  return multipartBody({ ...Object.fromEntries(encoded), ...parts });
}

/** Returns a multipart form if there are parts, and otherwise the value as `json`. */
function partsOr(parts: object, value: unknown, json: ApiBody | undefined): ApiBody | undefined {
  return entries(parts).some(([, it]) => [it].flat().length > 0) ? partsBody(parts, value) : json;
}
