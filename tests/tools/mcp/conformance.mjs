// Runs the conformance suite against URLS, for both revisions. A check may fail only if it needs a
// part of the protocol that docs/guides/tools.md names as not served.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

// These match `scenario check`.
const notServed = [
  /^(resources|prompts|completion|logging|elicitation|input-required-result|tasks)-/,
  /^tools-call-(image|audio|embedded-resource|mixed-content) /,
  /^tools-call-(with-progress|with-logging|sampling|elicitation) /,
  /^caching sep-2549-(prompts|resources)-/,
  /^http-custom-header-server-validation /,
  // These need a tool that samples, elicits or logs.
  /^server-stateless .*(undeclared-capability|missing-capability|no-independent-requests|no-log-without)/,
  // This needs a handwritten schema with references.
  /^json-schema-2020-12 json-schema-2020-12-tool-found/,
];

const failures = [];
for (const revision of ["2026-07-28", "2025-11-25"]) {
  const folder = mkdtempSync(join(tmpdir(), "conformance-"));
  const options = ["--url", process.env.URLS, "--requirements", revision, "--output-dir", folder, "--timeout", "120000"];
  const { stderr } = spawnSync(process.execPath, ["node_modules/.bin/conformance", "server", ...options]);
  const passed = new Set();
  for (const name of readdirSync(folder)) {
    const scenario = name.replace(/^server-|-\d{4}-\d\d-\d\dT.*/g, "");
    const checks = JSON.parse(readFileSync(join(folder, name, "checks.json")));
    const failed = checks.filter((check) => check.status === "FAILURE");
    const count = checks.filter((check) => check.status === "SUCCESS").length;
    console.log(`${revision} ${scenario}: ${count} passed, ${failed.length} failed`);
    if (count && !failed.length) passed.add(scenario);
    const unexpected = failed.filter(({ id }) => !notServed.some((pattern) => pattern.test(`${scenario} ${id}`)));
    failures.push(...unexpected.map(({ id, errorMessage }) => `${revision} ${scenario} ${id}: ${errorMessage}`));
  }
  rmSync(folder, { recursive: true });
  for (const scenario of ["tools-list", "tools-call-simple-text", "tools-call-error", "dns-rebinding-protection"]) {
    if (!passed.has(scenario)) failures.push(`${revision} ${scenario} didn't pass: ${stderr}`);
  }
}
assert(!failures.length, failures.join("\n"));
