// The JSON of StatusJson.overview.

export interface Status {
  nodes: ClusterNode[];
  bytes_to_move: number;
  health: { status: Severity; redundancy: string; conditions: Condition[] };
}

export type Severity = "ok" | "warning" | "critical";

export interface Condition {
  code: string;
  severity: Severity;
  summary: string;
  help: string;
}

export type ClusterNode = LiveNode | (KnownNode & { answers: false });

interface KnownNode {
  name: string;
  address: string;
  member?: {
    role: string;
    state: string;
    zone: string;
    host: string;
    bytes: number;
    bytes_to_drain: number;
    waiting_for: string;
  };
}

export interface LiveNode extends KnownNode {
  answers: true;
  ready: boolean;
  cluster_id: string;
  profile: string;
  version: string;
  role: string;
  primary: string;
  term: number;
  commit_index: number;
  applied_index: number;
  behind: Record<string, number>;
  blocks: number;
  under_replicated_blocks: number;
  lost_blocks: number;
  corrupt_found: number;
  corrupt_repaired: number;
  bytes_to_move: number;
  disk_free_bytes: number;
  disk_total_bytes: number;
  disks: Disk[];
  fill: number;
  uptime_ms: number;
  operations_per_second: number;
  p50_ms: number;
  p99_ms: number;
  network_sent_bytes: number;
  network_received_bytes: number;
  doors: { kind: string; name: string; clients: number }[];
  events: { time_ms: number; text: string }[];
}

export interface Disk {
  id: string;
  directory: string;
  class: string;
  disk_state: string;
  detail: string;
  stalled: boolean;
  total_bytes: number;
  free_bytes: number;
  stored_blocks: number;
}

/** The load of the cluster at one moment. Traffic is in bytes per second. */
export interface Sample {
  operations: number;
  p50: number;
  p99: number;
  sent: number;
  received: number;
}

/** The newest status, when it arrived, and the samples up to it. */
export interface Feed {
  status: Status;
  arrivedMs: number;
  samples: Sample[];
}
