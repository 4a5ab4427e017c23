package io.sandstore.console;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.internal.transport.ClusterLevel;
import io.sandstore.client.internal.tree.AtomicFile;
import io.sandstore.client.internal.tree.Protection;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.trees.ClusterFiles;
import io.sandstore.trees.history.FileHistory;
import io.sandstore.trees.history.Restoration;
import io.sandstore.trees.history.Version;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;

/** Manages snapshots, and finds and restores the earlier versions that they hold. */
record HistoryRoutes(SandstoreClient client) {
  private static final int DELETED_MAX = 200;
  private static final int VERSIONS_SEARCHED = 32;

  /**
   * @param expires 0 for never; like every time here, in milliseconds since 1970
   */
  record SnapshotInfo(
      String name,
      long created,
      long expires,
      long heldBytes,
      boolean scheduled,
      String removedPath) {
    static SnapshotInfo of(Snapshots.Details snapshot) {
      return new SnapshotInfo(
          snapshot.name(),
          snapshot.created().toEpochMilli(),
          snapshot.expires().map(Instant::toEpochMilli).orElse(0L),
          snapshot.heldBytes(),
          snapshot.scheduled(),
          snapshot.removedPath());
    }
  }

  /**
   * @param path the live path
   * @param file the version, at its path in a snapshot
   * @param changes of a directory since the version before; may be empty
   */
  record VersionInfo(String path, long time, FileInfo file, String changes) {
    static VersionInfo of(String path, Version version, String changes) {
      FileInfo file = FileInfo.of(version.path(), version.stat());
      return new VersionInfo(path, version.time().toEpochMilli(), file, changes);
    }
  }

  record DeletedFiles(List<VersionInfo> entries, boolean complete) {}

  record Restored(long count, List<String> notes) {}

  void addTo(Routes routes) {
    Snapshots snapshots = new Snapshots(client);
    routes.get(
        "snapshots/list",
        call ->
            snapshots.listWithoutSizes(call.path()).reversed().stream()
                .map(SnapshotInfo::of)
                .toList());
    routes.get("snapshots/below", call -> new CopySearch(client).snapshots(call.path()));
    routes.change("snapshots/create", call -> snapshots.create(call.path(), call.text("name")));
    routes.post(
        "snapshots/restore",
        call -> WayBack.of(snapshots.restore(call.path(), call.text("name"), call.undoMode())));
    routes.change("snapshots/delete", call -> snapshots.delete(call.path(), call.text("name")));
    routes.get("history/frozen", call -> Map.of("frozen", isInSnapshot(call.path())));
    routes.get(
        "history/undoable",
        _ -> Map.of("undoable", client.parts().level().includes(ClusterLevel.RELEASE_0_6)));
    routes.get("history/versions", this::versions);
    routes.get("history/deleted", this::deleted);
    routes.post("history/undelete", this::undelete);
    routes.change("history/replace", this::replace);
  }

  /** The path does not show it, because an ordinary directory can be called .snapshots. */
  private boolean isInSnapshot(String path) throws IOException {
    return !Attempts.run(
        () -> Attempts.run(() -> client.access(path, SandstoreClient.WRITE), Errno.EACCES),
        Errno.EROFS);
  }

  private List<VersionInfo> versions(Call call) throws IOException {
    String path = call.path();
    return FileHistory.distinct(client, path).reversed().stream()
        .map(row -> VersionInfo.of(path, row.version(), row.changes().text()))
        .toList();
  }

  private DeletedFiles deleted(Call call) throws IOException {
    List<Version> all = Version.all(client, call.path());
    List<Version> newest = all.reversed().stream().limit(VERSIONS_SEARCHED).toList();
    List<VersionInfo> entries =
        FileHistory.deleted(client, call.path(), newest, DELETED_MAX).stream()
            .map(deleted -> VersionInfo.of(deleted.path(), deleted.version(), ""))
            .toList();
    return new DeletedFiles(entries, newest.size() == all.size() && entries.size() < DELETED_MAX);
  }

  /** Accepts the path of a version, or of the snapshot that has it. */
  private Version version(Call call) throws IOException {
    String path = call.path();
    String wanted = call.path("version");
    return Version.all(client, path).stream()
        .filter(candidate -> candidate.path().equals(wanted) || isIn(candidate, wanted))
        .findFirst()
        .orElseThrow(
            () -> new PosixException(Errno.ENOENT, wanted + " is not a version of " + path));
  }

  private static boolean isIn(Version version, String snapshot) {
    return ClusterPaths.name(ClusterPaths.parent(snapshot)).equals(Snapshots.DIRECTORY)
        && version.path().startsWith(snapshot + "/");
  }

  /** Gives a file the contents of a version, after a snapshot. It stays private if that was. */
  private void replace(Call call) throws IOException {
    String path = call.path();
    Version version = version(call);
    FileStat present =
        ContentRoutes.replaced(client, path)
            .filter(found -> found.isFile() && version.stat().isFile())
            .orElseThrow(
                () -> new PosixException(Errno.EINVAL, path + " or its version is not a file"));
    int mode = present.mode() & (version.stat().mode() | 0733) & 0777;
    try (SandFile old = ClusterFiles.openToRead(client, version.path())) {
      new Protection(client, call.undoMode()).beforeReplacing(path);
      new AtomicFile(client, path)
          .replacing(present)
          .attributes(AttributeChange.NONE.withMode(mode))
          .write(file -> file.copyFrom(old));
    }
  }

  private Restored undelete(Call call) throws IOException {
    AtomicLong count = new AtomicLong();
    List<String> notes = new ArrayList<>();
    Restoration restoration = new Restoration(client, _ -> count.incrementAndGet(), notes::add);
    restoration.restore(version(call), call.path());
    try {
      restoration.requireComplete();
    } catch (PosixException e) { // The notes have the paths.
      String named = String.join("; ", notes.subList(0, Math.min(notes.size(), DELETED_MAX)));
      throw new PosixException(
          e.errno(),
          "recovered %d path(s), but %s; %s".formatted(count.get(), e.getMessage(), named));
    }
    return new Restored(count.get(), notes);
  }
}
