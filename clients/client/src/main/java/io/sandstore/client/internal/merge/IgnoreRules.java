package io.sandstore.client.internal.merge;

import io.sandstore.client.SandstoreClient;
import java.io.IOException;
import java.util.Collection;
import java.util.Optional;

/** Decides which paths git ignores. Paths are relative to the tree. Not thread-safe. */
public final class IgnoreRules {
  /** Returns the rules of one tree. Sends no request. */
  public static IgnoreRules of(SandstoreClient client, String tree) {
    throw new UnsupportedOperationException();
  }

  /** Returns the rules of a workspace, which never ignore what it or its source tracks. */
  public static IgnoreRules of(SandstoreClient client, String workspace, String source) {
    throw new UnsupportedOperationException();
  }

  /** Reads the rules for many paths in batches, so that asking about them is cheap. */
  public void load(Collection<String> paths) throws IOException {
    throw new UnsupportedOperationException();
  }

  /** A directory is ignored only if everything in it is. */
  public boolean isIgnored(String path, boolean directory) throws IOException {
    throw new UnsupportedOperationException();
  }

  /** Returns the topmost ignored directory above a path, else the path if it is ignored. */
  public Optional<String> topmostIgnored(String path, boolean directory) throws IOException {
    throw new UnsupportedOperationException();
  }
}
