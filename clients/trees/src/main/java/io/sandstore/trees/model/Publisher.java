package io.sandstore.trees.model;

import io.sandstore.client.DefaultMode;
import io.sandstore.client.LockFence;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.internal.transport.ClusterLevel;
import io.sandstore.client.internal.tree.Outages;
import io.sandstore.host.internal.Digests;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.trees.ClusterFiles;
import io.sandstore.trees.model.VersionIndex.Version;
import io.sandstore.wire.Errno;
import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Publishes or deletes one version, under its repository's lock.
 *
 * <p>A version exists from the write of the index on, which follows the verification of its
 * snapshot. So a publisher that is killed, or that continues after it has lost the lock, can make
 * another one fail but cannot cause a wrong version. The next one cleans up.
 */
public final class Publisher implements Closeable {

  /** The number of recent versions that are searched for a file before it is copied. */
  private static final int SEARCHED_VERSIONS = 16;

  private static final int GROUP_WRITE = 0020;

  /**
   * Describes a new version.
   *
   * @param id empty to derive it from the files, so that equal contents are the same version
   * @param tags the first version also gets {@code main}
   */
  public record Labels(Optional<String> id, List<String> tags, String message) {
    public Labels {
      tags.forEach(VersionIndex::requireTag);
      VersionIndex.requireMessage(message);
    }
  }

  /**
   * @param copied the files that the source had to supply
   */
  public record Result(VersionIndex index, Version version, List<HashedFile> copied) {}

  private final Repository repository;
  private final SandstoreClient client;
  private final Snapshots snapshots;
  private final TargetTree tree;
  private final Outages outages;
  private final Consumer<String> notices;
  private final LockFence fence;
  private volatile @Nullable SandFile lock;

  public Publisher(Transfer transfer, RepositoryName name) {
    this.client = transfer.client();
    this.repository = new Repository(client, name);
    this.snapshots = new Snapshots(client);
    this.tree = new TargetTree(transfer, repository.files());
    this.outages = transfer.outages;
    this.notices = transfer.listener()::notice;
    this.fence = new LockFence(client);
  }

  /** Publishes the files of a source. If they are a version already, it only moves the tags. */
  public Result publish(FileSource source, Labels labels) throws IOException, InterruptedException {
    if (!client.parts().level().includesNow(ClusterLevel.RELEASE_0_6)) {
      throw new PosixException(
          Errno.EPROTO, "publishing needs feature level 13: finish the upgrade of the cluster");
    }
    List<HashedFile> files = source.files();
    if (files.isEmpty()) {
      throw new PosixException(Errno.EINVAL, "there are no files to publish");
    }
    String id = labels.id.orElseGet(() -> idOf(files));
    outages.run(this::createDirectories);
    lock();
    VersionIndex before = sweep(update(_ -> {}));
    List<HashedFile> copied = List.of();
    if (before.find(id).isEmpty() && before.versions().size() >= VersionIndex.VERSIONS_MAX) {
      throw new PosixException(
          Errno.ENOSPC,
          "%s has the limit of %,d versions: delete some"
              .formatted(repository.name(), VersionIndex.VERSIONS_MAX));
    } else if (outages.get(() -> ClusterFiles.find(client, repository.path(id), false)).isEmpty()) {
      copied = reuse(files, before.versions());
      copy(source, copied, files);
      update(index -> index.announce(id));
      outages.run(() -> Attempts.run(() -> snapshots.create(repository.files(), id), Errno.EEXIST));
    }
    requireFiles(id, files);
    Instant now = Instant.ofEpochMilli(client.parts().host().clock().millis());
    Version version = new Version(id, now, files.size(), HashedFile.bytes(files), labels.message);
    VersionIndex after = update(index -> add(index, version, labels.tags));
    return new Result(after, repository.require(after, id), copied);
  }

  private static String idOf(List<HashedFile> files) {
    String listing =
        files.stream()
            .map(file -> file.path() + "\0" + file.hash() + "\0")
            .sorted()
            .collect(Collectors.joining());
    return HexFormat.of().formatHex(Digests.sha256(listing), 0, 20);
  }

  private static void add(VersionIndex index, Version version, List<String> tags)
      throws PosixException {
    index.add(version);
    for (String tag : tags) {
      index.tag(tag, version);
    }
    if (!index.tags().containsKey(VersionIndex.MAIN)) {
      index.tag(VersionIndex.MAIN, version);
    }
  }

  /**
   * Deletes a version with its tags.
   *
   * @throws PosixException EINVAL if it is {@code main} and not the only one
   */
  public Version delete(String revision) throws IOException, InterruptedException {
    Version version = repository.require(outages.get(repository::index), revision);
    lock();
    // A snapshot without a lifetime is not renewed, but that checks the permission to delete it.
    Attempts.run(
        () -> snapshots.renew(repository.files(), version.id(), Duration.ofMillis(1)),
        Errno.ENOENT);
    VersionIndex after = sweep(update(index -> remove(index, version)));
    // The working directory may still hold the deleted files.
    List<Version> main = after.find(VersionIndex.MAIN).stream().toList();
    List<HashedFile> files = List.of();
    for (Version kept : main) {
      HashedListing listing = repository.listing(kept.id());
      files = outages.get(() -> Attempts.get(listing::files, Errno.ENOENT).orElse(List.of()));
    }
    reuse(files, main);
    return version;
  }

  private void remove(VersionIndex index, Version version) throws PosixException {
    if (index.versions().size() > 1 && index.tagsOf(version).contains(VersionIndex.MAIN)) {
      throw new PosixException(
          Errno.EINVAL,
          "version %s is main: first move that tag with 'sandstore model tag %s main REVISION'"
              .formatted(version.id(), repository.name()));
    }
    index.remove(version.id());
  }

  private void createDirectories() throws IOException {
    client.mkdirs(RepositoryName.ROOT, DefaultMode.PRIVATE_DIRECTORY);
    client.mkdirs(repository.name().directory());
    client.mkdirs(repository.files(), directoryMode());
  }

  /** Lets everyone publish who may change the repository's directory. */
  private int directoryMode() throws IOException {
    return 0755 | (client.stat(repository.name().directory()).mode() & GROUP_WRITE);
  }

  private void lock() throws IOException {
    String path = repository.name().directory() + "/lock";
    var flags = EnumSet.of(OpenFlag.O_RDONLY, OpenFlag.O_CREAT);
    outages.run(() -> client.access(repository.name().directory(), SandstoreClient.WRITE));
    SandFile file = outages.get(() -> client.open(path, flags, Repository.FILE_MODE));
    lock = file;
    fence.add(file);
    if (!outages.get(() -> file.flock(false, Duration.ZERO))) {
      notices.accept(
          "waiting for another command that changes %s; a killed one counts for a minute"
              .formatted(repository.name()));
      outages.get(() -> file.flock(false, SandFile.FOREVER));
    }
  }

  /** A later holder of the lock starts with a write, which fails this one if it comes too late. */
  private VersionIndex update(Repository.Change change) throws IOException {
    return outages.get(
        () ->
            repository.update(
                index -> {
                  fence.check();
                  change.apply(index);
                }));
  }

  /** Deletes the snapshots that are no version. Those of other users may have to stay. */
  private VersionIndex sweep(VersionIndex index) throws IOException {
    VersionIndex swept = index;
    for (String id : index.unlisted) {
      if (outages.get(
          () -> fence.call(() -> Attempts.run(() -> deleteSnapshot(id), Errno.EPERM)))) {
        swept = update(current -> current.unlisted.remove(id));
      }
    }
    return swept;
  }

  private void deleteSnapshot(String id) throws IOException {
    Attempts.run(() -> snapshots.delete(repository.files(), id), Errno.ENOENT);
  }

  /** Fills the working directory with what the repository has of the files. Returns the rest. */
  private List<HashedFile> reuse(List<HashedFile> files, List<Version> versions)
      throws IOException, InterruptedException {
    List<HashedFile> missing = tree.missing(files);
    tree.prune(files, missing);
    tree.createDirectories(missing, outages.get(this::directoryMode));
    for (int i = 0; i < Math.min(versions.size(), SEARCHED_VERSIONS) && !missing.isEmpty(); i++) {
      missing = tree.reuse(missing, repository.listing(versions.get(i).id()));
    }
    return missing;
  }

  private void copy(FileSource source, List<HashedFile> missing, List<HashedFile> all)
      throws IOException, InterruptedException {
    source.copy(missing, tree, Repository.FILE_MODE);
    List<HashedFile> wrong = tree.missing(all);
    if (!wrong.isEmpty()) {
      throw new PosixException(
          Errno.ESTALE,
          wrong.getFirst().path() + " changed while it was copied; nothing was published");
    }
    tree.prune(all, List.of());
  }

  private void requireFiles(String id, List<HashedFile> files) throws IOException {
    if (!new HashSet<>(outages.get(repository.listing(id)::files)).equals(new HashSet<>(files))) {
      throw new PosixException(
          Errno.ESTALE,
          "%s has other files than its source; nothing was published"
              .formatted(repository.path(id)));
    }
  }

  /** Releases the lock. Any thread may call it. */
  @Override
  public void close() throws IOException {
    SandFile held = lock;
    if (held != null) {
      held.close();
    }
  }
}
