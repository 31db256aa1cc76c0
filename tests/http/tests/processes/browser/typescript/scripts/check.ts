// Assertions for Node.js and the browser.

export const inBrowser = "document" in globalThis;

function show(value: unknown): string {
  return JSON.stringify(value, (_, it) => (typeof it === "bigint" ? { bigint: `${it}` } : it));
}

/** Compares two values. The compiler checks that the expected one has the declared type. */
export function equal<T>(actual: T, expected: NoInfer<T>): void {
  if (show(actual) !== show(expected)) throw new Error(`${show(actual)} is not ${show(expected)}`);
}

export async function rejects(promise: Promise<unknown>, pattern: RegExp): Promise<void> {
  const outcome = await promise.then(() => "a success", String);
  if (!pattern.test(outcome)) throw new Error(`${outcome} doesn't match ${pattern}`);
}

export async function collect<T>(events: AsyncIterable<T>, all: T[] = []): Promise<T[]> {
  for await (const event of events) all.push(event);
  return all;
}
