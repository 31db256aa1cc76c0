/** An integer of 64 or more bits. It is received as a `bigint` only beyond ±(2^53 - 1). */
export type Int64 = number | bigint;

/** Like `JSON.parse`, but an integer that a `number` can't hold becomes a `bigint`. */
export function parseJson(text: string): unknown {
  if (!/\d{16}/.test(text)) return JSON.parse(text);
  const marker = bigintMarker();
  let inString = false;
  const marked = text.replace(/\\.|"|-?\d[\d.eE+-]*/g, (token) => {
    if (token === '"') inString = !inString;
    const isLarge = !inString && /^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token));
    return isLarge ? `"${marker}${token}"` : token;
  });
  return JSON.parse(marked, (_, item: unknown) =>
    typeof item === "string" && item.startsWith(marker) ? BigInt(item.slice(marker.length)) : item,
  );
}

/** Like `JSON.stringify`, but writes a `bigint` as a number. Throws for `NaN` and infinities. */
export function stringifyJson(value: unknown): string {
  const marker = bigintMarker();
  const text = JSON.stringify(value ?? null, function (key, item: unknown) {
    if (typeof item === "number" && !Number.isFinite(item)) {
      throw new TypeError(`"${key}" is ${item}, which is not valid in JSON`);
    }
    // `item` is a string already if the page defines `BigInt.prototype.toJSON`.
    return typeof this[key] === "bigint" ? marker + this[key] : item;
  });
  return text.replace(new RegExp(`"${marker}(-?\\d+)"`, "g"), "$1");
}

/** Returns a prefix for digits in transit. It is random, so that no text in the data has it. */
function bigintMarker(): string {
  return `bigint${Math.random().toString(36).slice(2)}:`;
}
