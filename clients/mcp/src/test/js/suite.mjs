// The user "agent" may change /team and read /shared. Only its trees keep it out of /private, whose modes allow all.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { CLUSTER, LEGACY, MODERN, http, responseSizes, sandstore, stdio } from "./harness.mjs";

const writable = (root) => ["--allow-write", "--root", root];
const saved = ({ snapshot }, path) => `${snapshot.path}/.snapshots/${snapshot.name}/${path}`;

writeFileSync(`${CLUSTER}/secret`, "classified");
for (const command of [
  "mkdir /team /shared /private",
  `put ${CLUSTER}/secret /private/secret`,
  "chmod -R 777 /team /shared /private",
  "user add agent --uid 2001 --tree /team=user --tree /shared=reader",
  `certs create ${CLUSTER}/certs --client agent --role user`,
  "ln -s ../private /team/out",
  "ln -s /private/secret /team/leak",
]) {
  await sandstore(...command.split(" "));
}

async function usesEveryTool(agent) {
  assert.equal((await agent.client.listTools()).tools.length, 16);
  await agent.call("mkdir", { path: "repo/src" });
  await agent.create("repo/src/a.py", "one\ntwo é😀\n");
  await agent.create("repo/old", "old");
  await agent.call("clone", { source: "repo", target: "copy" });
  assert.match((await agent.call("stat", { path: "copy" })).clone_of, /\/repo$/);
  await agent.call("snapshot", { action: "create", path: "copy", name: "start", ttl_seconds: 600 });

  const deleted = await agent.apply("delete", { path: "copy/src", recursive: true });
  assert.equal(await agent.text(saved(deleted, "src/a.py")), "one\ntwo é😀\n");
  assert.deepEqual(await agent.entries("list", { path: "copy" }), [{ name: "old", type: "file", size: 3 }]);
  await agent.apply("snapshot", { action: "restore", path: "copy", name: "start" });
  await agent.apply("snapshot", { action: "delete", path: "copy", name: "start" });
  const purposes = (await agent.entries("snapshots", { path: "copy" })).map(({ name }) => name.split("-", 2).join("-"));
  assert.deepEqual(purposes.sort(), ["before-delete", "before-restore", "mcp-auto", "mcp-auto"]);

  await agent.apply("edit", { path: "copy/src/a.py", old_text: "two", new_text: "$1" });
  assert.deepEqual(await agent.entries("search", { path: "copy", name: "*.py", text: "$1 É", ignore_case: true }), [
    { path: "src/a.py", line: 2, text: "$1 é😀" },
  ]);
  await agent.call("move", { source: "copy/old", target: "copy/new" });
  const changes = await agent.entries("diff", { path: "copy", limit: 1 });
  assert.deepEqual(changes.map((e) => `${e.change} ${e.path}`), ["added new", "removed old", "changed src/a.py"]);
  assert.deepEqual((await agent.call("promote", { path: "copy" })).changes.entries, changes);
  const promoted = await agent.apply("promote", { path: "copy" });
  assert.equal(await agent.text("repo/new"), "old");
  assert.equal(await agent.text(saved(promoted, "old")), "old");

  await agent.call("clone", { source: "repo", target: "copy" });
  await agent.apply("move", { source: "copy/new", target: "copy/src/a.py" });
  const discarded = await agent.apply("discard", { path: "copy" });
  await agent.fails(/ENOENT/, "stat", { path: "copy" });
  assert.equal(await agent.text(saved(discarded, "copy/src/a.py")), "old");
  assert.equal((await agent.call("status")).nodes.length, 3);
}

async function staysInItsRoot(agent) {
  await agent.create("sub/../mine", "mine");
  assert.equal(await agent.text("./mine"), "mine");
  for (const directory of ["/private", "../../private", "../../../../private", "../out", "../out/../private"]) {
    const path = `${directory}/secret`;
    for (const tool of ["read", "stat", "delete"]) await agent.fails(/EACCES/, tool, { path });
    for (const tool of ["list", "search", "snapshots"]) await agent.fails(/EACCES/, tool, { path: directory });
    await agent.fails(/EACCES/, "write", { path: `${directory}/new`, content: "" });
    await agent.fails(/EACCES/, "edit", { path, old_text: "class", new_text: "" });
    await agent.fails(/EACCES/, "move", { source: path, target: "taken" });
    await agent.fails(/EACCES/, "move", { source: "mine", target: path });
    await agent.fails(/EACCES/, "clone", { source: directory, target: "taken" });
    await agent.fails(/EACCES/, "diff", { base: directory });
    await agent.fails(/EACCES/, "snapshot", { action: "create", path: directory, name: "s" });
  }
  await agent.fails(/EACCES/, "read", { path: "../leak" });
  await agent.fails(/EACCES/, "write", { path: "../leak", content: "" });
  await agent.fails(/out of the root/, "search", { path: "..", text: "classified" });
  await agent.fails(/out of the root/, "list", { path: "/shared" });
  await agent.fails(/EACCES/, "write", { path: "/shared/new", content: "" });
  assert.doesNotMatch(agent.stderr, /admin/);
}

for (const connect of [stdio, http]) {
  for (const version of [LEGACY, MODERN]) {
    test(`${connect.name}, protocol ${version}`, async (t) => {
      const agent = await connect(t, "agent", version, writable(`/team/${connect.name}-${version}`));
      await t.test("every tool works", () => usesEveryTool(agent));
      await t.test("'..' and links do not leave the root", () => staysInItsRoot(agent));
    });
  }
}

test("without a root, the cluster confines the user", async (t) => {
  const agent = await stdio(t, "agent", LEGACY, ["--allow-write"]);
  await agent.fails(/EACCES/, "read", { path: "/team/leak" });
  assert.equal((await agent.call("stat", { path: "/team/leak" })).target, "/private/secret");
  assert.deepEqual(await agent.entries("list", { path: "/shared" }), []);
  await agent.fails(/EACCES/, "write", { path: "/shared/new", content: "" });
  await agent.fails(/EACCES/, "read", { path: "/private/secret" });
});

test("plans and automatic snapshots", async (t) => {
  const agent = await stdio(t, "agent", LEGACY, writable("/team/plans"));

  await t.test("a token works once, for its own arguments", async () => {
    await agent.create("f", "1");
    const first = await agent.plan("write", { path: "f", content: "2" });
    await agent.fails(/other arguments/, "write", { ...first, content: "3" });
    await agent.fails(/already used/, "write", first);
    assert.equal(await agent.text("f"), "1");
    const second = await agent.plan("write", { path: "f", content: "2" });
    await agent.call("write", second);
    await agent.fails(/already used/, "write", second);
    assert.equal(await agent.text("f"), "2");
  });

  await t.test("every kind of plan goes stale when its files change", async () => {
    await agent.create("base/d/f", "v0");
    await agent.call("clone", { source: "base", target: "ws" });
    const snapshot = { path: "ws", name: "s" };
    await agent.call("snapshot", { ...snapshot, action: "create" });
    const plans = [
      ["write", { path: "ws/d/f", content: "lost" }],
      ["edit", { path: "ws/d/f", old_text: "v", new_text: "w" }],
      ["delete", { path: "ws/d/f" }],
      ["delete", { path: "ws/d", recursive: true }],
      ["move", { source: "f", target: "ws/d/f" }],
      ["snapshot", { ...snapshot, action: "restore" }],
      ["promote", { path: "ws" }],
      ["discard", { path: "ws" }],
    ];
    for (const plan of plans) plan[1] = await agent.plan(...plan);
    await agent.apply("write", { path: "ws/d/f", content: "v1" });
    for (const plan of plans) await agent.fails(/ESTALE/, ...plan);

    const removal = await agent.plan("snapshot", { ...snapshot, action: "delete" });
    await agent.apply("snapshot", { ...snapshot, action: "delete" });
    await agent.call("snapshot", { ...snapshot, action: "create" });
    await agent.fails(/ESTALE/, "snapshot", removal);
    const promotion = await agent.plan("promote", { path: "ws" });
    await agent.create("base/more", "");
    await agent.fails(/ESTALE.*since it was cloned/, "promote", promotion);
    await agent.fails(/named snapshots/, "delete", { path: "ws", recursive: true });
    await agent.fails(/EROFS/, "write", { path: "ws/.snapshots/s/d/f", content: "" });
    assert.equal(await agent.text("ws/d/f"), "v1");
  });

  await t.test("automatic snapshots in subdirectories block neither delete nor restore", async () => {
    await agent.call("snapshot", { action: "create", name: "clean" });
    for (const removal of [
      ["delete", { path: "nested", recursive: true }],
      ["snapshot", { action: "restore", name: "clean" }],
    ]) {
      await agent.call("clone", { source: "base", target: "nested" });
      assert.equal((await agent.apply("delete", { path: "nested/d/f" })).snapshot.path, "/team/plans/nested");
      await agent.apply(...removal);
      await agent.fails(/ENOENT/, "stat", { path: "nested" });
    }
  });

  await t.test("one server keeps 16 automatic snapshots", async () => {
    const results = [];
    for (let i = 0; i < 17; i++) {
      await agent.call("clone", { source: "base", target: `many${i}` });
      results.push(await agent.apply("delete", { path: `many${i}/d/f` }));
    }
    await agent.fails(/ENOENT/, "read", { path: saved(results[0], "d/f") });
    assert.equal(await agent.text(saved(results[1], "d/f")), "v0");
  });

  await t.test("300 edits fit in a full quota and leave four snapshots", async () => {
    // The clone starts empty: data that it started with would count toward the allowance once it is reclaimed.
    await agent.create("blank/d/f", "");
    await agent.call("clone", { source: "blank", target: "tight" });
    const path = "tight/d/f";
    const write = (i) => agent.apply("write", { path, content: `${i}`.padEnd(1000) });
    await sandstore("quota", "set", "/team/plans/tight", "--max-bytes", "1000");
    for (let i = 1; i <= 300; i++) await write(i);
    const kept = await agent.entries("snapshots", { path: "tight", limit: 3 });
    assert.deepEqual(kept.map((snapshot) => "expires" in snapshot), [true, true, true, true]);
    await assert.rejects(agent.apply("write", { path, content: "x".repeat(1001) }), /EDQUOT/);
    assert.deepEqual(await agent.entries("snapshots", { path: "tight" }), kept);

    // Data that is overwritten in place counts toward the snapshots' allowance immediately. A replaced file counts later.
    writeFileSync(`${CLUSTER}/other`, "x".repeat(1000));
    const overwrite = () => sandstore("put", "--in-place", `${CLUSTER}/other`, `/team/plans/${path}`);
    const keepVersion = async (name) => {
      await agent.call("snapshot", { action: "create", path: "tight", name });
      await overwrite();
    };
    for (const name of "abcd") await keepVersion(name);
    await agent.apply("snapshot", { action: "restore", path: "tight", name: kept[0].name });
    assert.equal(Number(await agent.text(path)), 296);

    for (const name of "efg") await keepVersion(name);
    await agent.create("tight/empty", "");
    const { snapshot: undo } = await agent.apply("delete", { path: "tight/empty" });
    await overwrite();
    // Automatic snapshots do not count toward the allowance of named ones, so even a rejected one evicts none.
    await keepVersion("h");
    await agent.fails(/EDQUOT/, "snapshot", { action: "create", path: "tight", name: "i" });
    assert.ok((await agent.entries("snapshots", { path: "tight" })).some(({ name }) => name === undo.name));
    await assert.rejects(write(301), /EDQUOT: nothing was changed/);
    for (const name of "ab") await agent.apply("snapshot", { action: "delete", path: "tight", name });
    await write(302);
    assert.equal(Number(await agent.text(path)), 302);
  });
});

test("an expired token changes nothing", async (t) => {
  const agent = await stdio(t, "agent", LEGACY, [...writable("/team"), "--plan-ttl", "1"]);
  await agent.create("late", "kept");
  const plan = await agent.plan("delete", { path: "late" });
  await sleep(1100);
  await agent.fails(/expired/, "delete", plan);
  assert.equal(await agent.text("late"), "kept");
});

test("bounds, over HTTPS", async (t) => {
  const agent = await http(t, "agent", MODERN, [...writable("/team/big"), "--tls-cert", `${CLUSTER}/certs/https`]);

  await t.test("cursors return every byte", async () => {
    const samples = ["", "\x01".repeat(1e5), '"\\'.repeat(5e4), `a${"😀".repeat(4e4)}`, randomBytes(2e5)];
    for (const [i, bytes] of samples.map((sample) => Buffer.from(sample)).entries()) {
      await agent.call("write", { path: `f${i}`, content: bytes.toString("base64"), encoding: "base64" });
      const pages = await agent.pages("read", { path: `f${i}` });
      assert.ok(Buffer.concat(pages.map((page) => Buffer.from(page.content, page.encoding))).equals(bytes));
      assert.ok(pages.every((page) => page.encoding === (i < 4 ? "utf-8" : "base64")));
    }
    const cursor = (await agent.call("read", { path: "f1", length: 49152 })).next_cursor;
    await agent.apply("write", { path: "f1", content: "new" });
    await agent.fails(/ESTALE/, "read", { path: "f1", cursor });
  });

  await t.test("cursors return every entry", async () => {
    const names = Array.from({ length: 80 }, (_, i) => `${100 + i}`.padEnd(255, "\x01"));
    for (const name of names) await agent.create(`names/${name}`, "hit\nmiss\nhit\n");
    await agent.call("mkdir", { path: "empty" });
    for (const [tool, args] of [["list"], ["search"], ["diff", { base: "empty" }]]) {
      const entries = await agent.entries(tool, { path: "names", ...args });
      assert.deepEqual(entries.map((entry) => entry.name ?? entry.path), names);
    }
    const hits = await agent.entries("search", { text: "hit", limit: 7 });
    assert.deepEqual(hits.map((hit) => hit.path + hit.line), names.flatMap((n) => [`names/${n}1`, `names/${n}3`]));
  });

  await t.test("writes stop at 1 MiB and edits at 4 MiB", async () => {
    await agent.fails(/at most 1048576/, "write", { path: "max", content: "x".repeat(2 ** 20 + 1) });
    await agent.create("max", "x".repeat(2 ** 20));
    const edit = { path: "max", old_text: "x", new_text: "yyyy" };
    await agent.fails(/occurs 1048576 times/, "edit", edit);
    await agent.fails(/EFBIG/, "edit", { ...edit, new_text: "yyyyy", replace_all: true });
    await agent.apply("edit", { ...edit, replace_all: true });
    assert.equal((await agent.call("stat", { path: "max" })).size, 4 * 2 ** 20);
    assert.equal((await agent.entries("search", { path: "max", text: "y" })).length, 1);
  });

  await t.test("concurrent uses of one token apply it once", async () => {
    const plan = await agent.plan("edit", { path: "f1", old_text: "new", new_text: "new!" });
    const outcomes = await Promise.allSettled(Array.from({ length: 8 }, () => agent.call("edit", plan)));
    assert.equal(outcomes.filter((outcome) => outcome.status === "fulfilled").length, 1);
    assert.equal(await agent.text("f1"), "new!");
  });

  const largest = Math.max(...responseSizes);
  assert.ok(largest > 50_000 && largest <= 65_536, `largest response: ${largest} bytes`);
});

test("an admin is warned, and is read-only by default", async (t) => {
  const admin = await stdio(t, "client", LEGACY, []);
  const { tools } = await admin.client.listTools();
  assert.deepEqual(tools.map((tool) => tool.annotations.readOnlyHint), Array(7).fill(true));
  await admin.fails(/unknown tool/i, "write", { path: "/private/new", content: "" });
  assert.deepEqual(await admin.entries("list", { path: "/private" }), [{ name: "secret", type: "file", size: 10 }]);
  assert.equal(admin.stderr.match(/running as an admin/g).length, 1);
});

test("an admin's token behind a guest certificate is warned of", async (t) => {
  await sandstore("user", "add", "boss", "--role", "admin");
  const SANDSTORE_TOKEN = (await sandstore("token", "add", "boss")).stdout.trim();
  const admin = await stdio(t, "https", LEGACY, [], { SANDSTORE_TOKEN });
  assert.equal(await admin.text("/private/secret"), "classified");
  assert.match(admin.stderr, /running as an admin/);
});

test("the audit log has the agent's changes and denials", () => {
  const log = [0, 1, 2]
    .flatMap((i) => readFileSync(`${CLUSTER}/sandstore-${i}/data/audit.log`, "utf8").split("\n"))
    .filter((line) => line.includes('"who":"agent"'))
    .map((line) => JSON.parse(line))
    .map(({ what, files, outcome }) => `${what} ${files} ${outcome}`);
  for (const expected of [
    /^publish \/team\/plans\/f ok$/,
    /^create.snapshot \/team\/plans ok$/,
    /^promote.clone .*copy.* ok$/,
    /\/private\/secret EACCES$/,
  ]) {
    assert.ok(log.some((line) => expected.test(line)), `${expected}`);
  }
});

test("status explains a full quota, a dead node and an outage", async (t) => {
  const agent = await stdio(t, "agent", LEGACY, ["--root", "/team/plans/tight", "--timeout", "10"]);
  const kill = (i) => process.kill(parseInt(readFileSync(`${CLUSTER}/sandstore-${i}/pid`, "utf8")), "SIGKILL");
  async function reports(health, problem) {
    for (const deadline = Date.now() + 60_000; ; await sleep(500)) {
      const status = await agent.call("status");
      if (status.health === health && problem.test(status.problems.join())) return;
      assert.ok(Date.now() < deadline, JSON.stringify(status));
    }
  }
  await reports("healthy", /quota of \/team\/plans\/tight is used up/);
  kill(2);
  await reports("degraded", /sandstore-2 does not respond/);
  kill(1);
  await reports("unavailable", /no primary|no quorum/);
  kill(0);
  await reports("unavailable", /No node responds/);
  await agent.fails(/ETIMEDOUT/, "list", {});
});
