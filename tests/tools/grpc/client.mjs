// Makes calls with connect-node. Each line of the input starts or cancels one, and each line of the
// output is the outcome of one. Usage: client.mjs TOOLS DESCRIPTORS URL

import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { createInterface } from "node:readline";

const [tools, descriptors, baseUrl] = process.argv.slice(2);
const require = createRequire(`${tools}/`);
const { createFileRegistry, fromBinary, fromJson, toJson } = require("@bufbuild/protobuf");
const { FileDescriptorSetSchema } = require("@bufbuild/protobuf/wkt");
const { ConnectError, createClient } = require("@connectrpc/connect");
const node = require("@connectrpc/connect-node");

const registry = createFileRegistry(fromBinary(FileDescriptorSetSchema, readFileSync(descriptors)));
const service = registry.getService("sink.v1.SinkService");
const transports = {
  grpc: node.createGrpcTransport({ baseUrl, sendCompression: node.compressionGzip, compressMinBytes: 1 }),
  grpcweb: node.createGrpcWebTransport({ baseUrl, httpVersion: "1.1" }),
  connect: node.createConnectTransport({ baseUrl, httpVersion: "1.1", useBinaryFormat: false }),
};

async function call({ protocol, name, request, headers, timeout }, signal) {
  const method = service.methods.find((method) => method.name === name);
  const outcome = { messages: [] };
  const onHeader = (metadata) => (outcome.metadata = Object.fromEntries(metadata));
  const options = { headers, signal, onHeader, timeoutMs: timeout ? timeout * 1000 : undefined };
  try {
    const answer = createClient(service, transports[protocol])[method.localName](fromJson(method.input, request), options);
    for await (const message of method.methodKind === "unary" ? [answer] : answer) {
      outcome.messages.push(toJson(method.output, message));
    }
  } catch (reason) {
    const error = ConnectError.from(reason);
    const details = error.details.map(({ type, value }) => ({ type, value: Buffer.from(value).toString("base64") }));
    outcome.error = { code: error.code, message: error.rawMessage, details };
    onHeader(error.metadata);
  }
  return outcome;
}

const controllers = new Map();
for await (const line of createInterface({ input: process.stdin })) {
  const { id, ...order } = JSON.parse(line);
  if (controllers.has(id)) {
    controllers.get(id).abort();
  } else {
    controllers.set(id, new AbortController());
    call(order, controllers.get(id).signal).then((outcome) => console.log(JSON.stringify({ id, ...outcome })));
  }
}
process.exit();
