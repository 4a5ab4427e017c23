package io.sandstore.client.internal.merge;

import io.sandstore.client.MergePlan;
import io.sandstore.client.SandstoreClient;
import java.io.IOException;
import java.util.List;

/** Brings the commits of a workspace into the repositories of its source, as new branches. */
final class CommitTransfer {
  /** A branch's file, relative to the source. Its directory exists, and it must not. */
  record RefFile(String path, String contents, int uid, int gid, int mode) {}

  /**
   * Finds the branches without changing anything.
   *
   * @param gitPaths the changed paths at or below every {@code .git} that the source has
   */
  static CommitTransfer plan(
      SandstoreClient client,
      String source,
      String workspace,
      String name,
      List<PathVersions> gitPaths,
      MergeContents contents)
      throws IOException {
    throw new UnsupportedOperationException();
  }

  List<MergePlan.Branch> branches() {
    throw new UnsupportedOperationException();
  }

  List<String> notes() {
    throw new UnsupportedOperationException();
  }

  /** Adds the missing objects to the source, or throws if a commit would be lost. */
  List<RefFile> stage() throws IOException {
    throw new UnsupportedOperationException();
  }
}
