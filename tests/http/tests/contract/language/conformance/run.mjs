// Makes the calls in the first argument with the TypeScript client, and prints their outcomes.

import { ApiError, ConformanceClient } from "./client.ts";

async function outcome({ url, call, args }) {
  const client = new ConformanceClient({ baseUrl: url });
  try {
    return { result: (await (args ? client[call](args) : client[call]())) ?? null };
  } catch (error) {
    if (error instanceof ApiError) return { status: error.status, code: error.code ?? null };
    if (error instanceof TypeError) return "failed";
    throw error;
  }
}

console.log(JSON.stringify(await Promise.all(JSON.parse(process.argv[2]).map(outcome))));
