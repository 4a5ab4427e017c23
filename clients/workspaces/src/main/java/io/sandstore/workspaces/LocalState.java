package io.sandstore.workspaces;

import java.io.Closeable;
import java.io.IOException;

/**
 * The state of one workspace on the caller's machine, such as its mount and the changes that the
 * mount has not committed. Closing releases its lock. Not thread-safe.
 */
public interface LocalState extends Closeable {

  /**
   * Finds the state of a workspace by its path in the cluster, and creates nothing. Thread-safe.
   */
  interface Finder {
    LocalState of(String workspace) throws IOException;
  }

  /** For a machine on which no workspace is mounted. */
  LocalState NONE =
      new LocalState() {
        @Override
        public void lockIfPresent() {}

        @Override
        public boolean hasPending() {
          return false;
        }

        @Override
        public void requireNothingPending() {}

        @Override
        public boolean dropPending() {
          return false;
        }

        @Override
        public boolean delete() {
          return false;
        }

        @Override
        public void close() {}
      };

  /** Takes the lock if there are any files. Fails with EAGAIN while the workspace is in use. */
  void lockIfPresent() throws IOException;

  /** Returns true if some changes are only on this machine. */
  boolean hasPending() throws IOException;

  /** Fails with EAGAIN if some changes are only on this machine. */
  void requireNothingPending() throws IOException;

  /** Drops the uncommitted changes. Returns whether there was a journal. */
  boolean dropPending() throws IOException;

  /** Deletes the files, if this has their lock. Returns whether it did. */
  boolean delete() throws IOException;
}
