package io.sandstore.namespace.internal.command;

/** Marks the commands that the primary treats specially. */
public enum Trait {
  /** Can walk a whole tree, or changes a directory's snapshots. These run one at a time. */
  ON_TREE,
  /** Can move a directory, and so change the quotas and access rights below it. */
  MOVES_NAMES,
  /** Gives existing directories the modes and owners of a snapshot or clone. */
  COPIES_PERMISSIONS,
  /** Changes where data is stored, but nothing that a program can observe. */
  INVISIBLE,
  /** Has the whole namespace as its footprint, in every state. */
  GLOBAL,
  /** Changes a quota, which recalls write-back below it. */
  SETS_QUOTA,
  /** Brings the rows that it reads onto the heap, as does every command with a heap limit. */
  LOADS_ROWS,
  /** Is not recorded as a change in the audit log. */
  UNAUDITED
}
