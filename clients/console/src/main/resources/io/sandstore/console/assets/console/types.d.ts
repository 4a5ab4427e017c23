// The JSON of the routes in io.sandstore.console. Times are milliseconds since 1970.

import type { Status } from "../overview/types.js";

export type Params = Record<string, string | number | boolean | undefined>;

/** The result of each GET route. */
export interface Queries {
  cluster: { name: string };
  status: Status;
  "files/stat": FileInfo;
  "files/list": Page<FileInfo>;
  "files/search": { entries: FileInfo[]; scan: Scan };
  "files/shard": { members: ShardMember[]; next: number };
  "space/capacity": {
    availableBytes: number;
    fileBytes: number;
    files: number;
    snapshotBytes: number;
  };
  "space/holders": Holder[];
  "space/usage": { bytes: number; largest: Share[]; scan: Scan };
  "quotas/list": Quota[];
  "buckets/list": Page<FileInfo> & { root: string; members: string[][] };
  "shares/list": { directory: FileInfo; members: Member[] };
  "users/list": User[];
  "keys/list": Key[];
  "snapshots/list": Snapshot[];
  "snapshots/below": Found<{ path: string; snapshots: number }>;
  "history/frozen": { frozen: boolean };
  "history/undoable": { undoable: boolean };
  "history/versions": Version[];
  "history/deleted": { entries: Version[]; complete: boolean };
  "workspaces/list": Found<Workspace>;
  "workspaces/plan": Plan;
  "workspaces/changes": Page<Change>;
  "workspaces/ignored": Page<Pick<Change, "shown" | "change">>;
  "workspaces/contents": { remark: string; hunks: string };
  "workspaces/editable": { text: string };
}

/** The result of each POST route. */
export interface Changes {
  "files/download": { url: string };
  "files/cancel": { cancelled: boolean };
  "files/mkdir": unknown;
  "files/rename": unknown;
  "files/delete": WayBack;
  "quotas/set": unknown;
  "quotas/remove": unknown;
  "buckets/create": { path: string };
  "buckets/delete": unknown;
  "shares/set": unknown;
  "shares/end": unknown;
  "users/create": { warning: string };
  "users/revoke": unknown;
  "keys/create": { name: string; secret: string };
  "keys/revoke": unknown;
  "snapshots/create": unknown;
  "snapshots/restore": WayBack;
  "snapshots/delete": unknown;
  "history/undelete": { count: number; notes: string[] };
  "history/replace": unknown;
  "workspaces/create": { name: string };
  "workspaces/resolve": Plan;
  "workspaces/merge": Merged;
  "workspaces/discard": WayBack;
}

/** A request of the page: pending while it has neither data nor an error. */
export interface Load<Data> {
  data?: Data;
  error?: unknown;
}

export interface Page<Entry> {
  entries: Entry[];
  more: boolean;
}

export interface Scan {
  entries: number;
  complete: boolean;
  unreadable: number;
}

export interface Found<Entry> {
  entries: Entry[];
  scan: Scan;
  /** The number of levels that were examined, or 0 for all. */
  depth: number;
}

export interface FileInfo {
  path: string;
  type: "FILE" | "DIRECTORY" | "SYMLINK" | "FIFO" | "SOCKET" | "CHARACTER_DEVICE" | "BLOCK_DEVICE";
  size: number;
  mode: number;
  uid: number;
  modified: number;
  inode: string;
}

export interface ShardMember {
  name: string;
  offset: number;
  size: number;
}

export interface Share {
  file: FileInfo;
  bytes: number;
  entries: number;
}

export interface Holder {
  kind: string;
  /** Empty for a total. */
  path: string;
  command: string;
  heldBytes: number;
  freedBytes: number;
  metadataBytes: number;
  complete: boolean;
}

export interface Quota {
  /** Its inode; empty for the quota of a user. */
  directory: string;
  path: string;
  uid: number;
  bytes: number;
  bytesMax: number;
  files: number;
  filesMax: number;
}

export interface User {
  name: string;
  role: string;
  uid: number;
  groups: string[];
  trees: string[];
  /** The paths of the trees that have been removed. */
  ended_trees: string[];
}

export interface Member {
  name: string;
  writes: boolean;
}

export interface Key {
  name: string;
  user: string;
}

export interface Snapshot {
  name: string;
  created: number;
  expires: number;
  heldBytes: number;
  scheduled: boolean;
  /** Empty, unless it is of a removed directory: then the former relative path of that. */
  removedPath: string;
}

export interface WayBack {
  undos: Undo[];
}

export interface Undo {
  directory: string;
  snapshot: string;
  /** The path that a rollback to the snapshot changes. */
  path: string;
  deletion: boolean;
}

export interface Version {
  path: string;
  time: number;
  file: FileInfo;
  changes: string;
}

export interface Workspace {
  path: string;
  source: string;
  created: number;
}

/** In a plan, each text that is not a path is escaped already. */
export interface Plan {
  id: string;
  workspace: string;
  source: string;
  version: string;
  conflicts: number;
  total: number;
  changes: Page<Change>;
  resolved: { path: string; shown: string; choice: Choice }[];
  ignored: Ignored[];
  branches: Branch[];
  notes: string[];
}

export interface Ignored {
  shown: string;
  deletes: number;
}

export type Choice = "ours" | "theirs" | "edited" | "none";

export interface Change {
  path: string;
  shown: string;
  change: "added" | "removed" | "changed" | "attributes";
  group: "conflict" | "source" | "generated";
  conflict?: string;
  renamedFrom?: string;
  before?: { type: string };
  after?: { type: string };
  details: string[];
}

export interface Branch {
  shown: string;
  subjects: string[];
}

export interface Merged {
  snapshot: string;
  branches: Branch[];
}
