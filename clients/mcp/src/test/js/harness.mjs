// Starts `sandstore mcp` and connects the official client. testing/suites/mcp.sh provides the cluster.
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import { Client, StreamableHTTPClientTransport } from "@modelcontextprotocol/client";
import { StdioClientTransport } from "@modelcontextprotocol/client/stdio";

export const { SANDSTORE, CLUSTER } = process.env;
export const MODERN = "2026-07-28";
export const LEGACY = "2025-11-25";

/** The sizes in bytes of all HTTP responses. */
export const responseSizes = [];

const environment = (user, more) => ({
  ...process.env,
  SANDSTORE_SEEDS: "127.0.0.1:9071,127.0.0.1:9072,127.0.0.1:9073",
  SANDSTORE_CERTS: `${CLUSTER}/certs/${user}`,
  ...more,
});

/** Runs a command as the admin. */
export const sandstore = (...args) =>
  promisify(execFile)(SANDSTORE, args, { env: environment("client"), timeout: 120_000 });

class Session {
  stderr = "";

  async connect(transport, version) {
    const versionNegotiation = { mode: version === MODERN ? { pin: MODERN } : "legacy" };
    this.client = new Client({ name: "suite", version: "1" }, { versionNegotiation });
    await this.client.connect(transport);
    assert.equal(this.client.getNegotiatedProtocolVersion(), version);
    return this;
  }

  async call(name, args = {}) {
    const { isError, content } = await this.client.callTool({ name, arguments: args });
    if (isError) throw new Error(content[0].text);
    return JSON.parse(content[0].text);
  }

  fails(error, name, args) {
    return assert.rejects(this.call(name, args), error, `${name} ${JSON.stringify(args).slice(0, 200)}`);
  }

  /** Returns the arguments that apply the plan. */
  async plan(name, args) {
    const { status, token } = await this.call(name, args);
    assert.equal(status, "planned");
    return { ...args, token };
  }

  async apply(name, args) {
    return this.call(name, await this.plan(name, args));
  }

  async create(path, content) {
    assert.equal((await this.call("write", { path, content })).status, "done");
  }

  async text(path) {
    return (await this.call("read", { path })).content;
  }

  async pages(name, args) {
    const pages = [];
    do pages.push(await this.call(name, { ...args, cursor: pages.at(-1)?.next_cursor }));
    while (pages.at(-1).next_cursor);
    return pages;
  }

  async entries(name, args) {
    return (await this.pages(name, args)).flatMap((page) => page.entries);
  }
}

export function stdio(t, user, version, flags, variables) {
  const env = environment(user, variables);
  const transport = new StdioClientTransport({ command: SANDSTORE, args: ["mcp", ...flags], env, stderr: "pipe" });
  const session = new Session();
  transport.stderr.on("data", (text) => (session.stderr += text));
  t.after(() => transport.close());
  return session.connect(transport, version);
}

export async function http(t, user, version, flags) {
  const token = randomUUID();
  const env = environment(user, { SANDSTORE_MCP_TOKEN: token });
  const server = spawn(SANDSTORE, ["mcp", "--http", "0", ...flags], { env });
  const exited = once(server, "exit");
  const session = new Session();
  server.stderr.on("data", (text) => (session.stderr += text));
  t.after(async () => {
    await session.client?.close();
    server.kill();
    await exited;
    assert.ok(!session.stderr.includes(token));
  });
  const [line] = await Promise.race([once(createInterface(server.stdout), "line"), exited]);
  assert.match(`${line}`, /^MCP at https?:\/\/127\.0\.0\.1:/, session.stderr);
  const transport = new StreamableHTTPClientTransport(new URL(line.split(" ")[2]), {
    requestInit: { headers: { Authorization: `Bearer ${token}` } },
    fetch: async (...request) => {
      const response = await fetch(...request);
      responseSizes.push((await response.clone().arrayBuffer()).byteLength);
      return response;
    },
  });
  return session.connect(transport, version);
}
