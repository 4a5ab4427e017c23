package io.sandstore.csi;

import io.grpc.Status.Code;
import io.sandstore.client.internal.ClusterTracker;
import io.sandstore.host.Failures;
import io.sandstore.host.internal.LocalFiles;
import io.sandstore.text.Units;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The inline ephemeral volumes of one machine. Each has a local marker file, in {@code active}
 * until it is unpublished and then in {@code released} until a background thread has deleted its
 * directory. Unpublishing therefore needs no cluster. Thread-safe for distinct volumes.
 */
final class InlineVolumes implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(InlineVolumes.class);
  private static final int RETRY_SECONDS = 5;

  private final ClusterTracker<VolumeStore> store;
  private final Layout layout;
  private final CsiDriver.Machine machine;
  private final Path active;
  private final Path released;
  private final Semaphore work = new Semaphore(0);
  private final Thread reaper =
      Thread.ofPlatform().daemon().name("inline-reaper").unstarted(this::reap);
  private volatile boolean closed;

  InlineVolumes(ClusterTracker<VolumeStore> store, Layout layout, CsiDriver.Machine machine)
      throws IOException {
    this.store = store;
    this.layout = layout;
    this.machine = machine;
    this.active = Files.createDirectories(machine.state().resolve("active"));
    this.released = Files.createDirectories(machine.state().resolve("released"));
  }

  void start() {
    reaper.start();
  }

  /** The target contains the pod's UID, so no volume id selects another pod's volume. */
  static String key(String volumeId, Path target) {
    return Layout.digest(target + "\0" + volumeId);
  }

  String path(String key) {
    return layout.inline(machine.name(), key);
  }

  boolean isActive(String key) {
    return Files.exists(active.resolve(key));
  }

  /** Creates the volume unless it exists. The attributes come from the pod's author. */
  void create(String key, Map<String, String> attributes) throws IOException {
    CsiDriver.InlineLimits limits = machine.inline();
    Arguments.requireKnownKeys(attributes, List.of("size", "maxFiles"));
    long bytes =
        Arguments.limit(attributes, "size", Units.BYTES, VolumeStore.DEFAULT_BYTES, limits.bytes());
    long files =
        Arguments.limit(attributes, "maxFiles", Units.COUNT, limits.files(), limits.files());
    reserve(key);
    store.current().create(path(key), Optional.empty(), bytes, files);
  }

  private synchronized void reserve(String key) throws IOException {
    if (Files.exists(released.resolve(key))) {
      throw Errors.of(Code.ABORTED, "the previous volume at this target is still being deleted");
    }
    if (isActive(key)) {
      return;
    }
    int max = machine.inline().volumes();
    if (keys(active).size() + keys(released).size() >= max) {
      throw Errors.of(
          Code.RESOURCE_EXHAUSTED,
          "machine %s allows at most %d inline volumes",
          machine.name(),
          max);
    }
    Files.createFile(active.resolve(key));
    LocalFiles.fsyncDirectory(active);
  }

  /** Schedules the deletion of an inline volume. Does nothing for any other key. */
  synchronized void release(String key) throws IOException {
    if (isActive(key)) {
      Files.move(active.resolve(key), released.resolve(key), StandardCopyOption.ATOMIC_MOVE);
      LocalFiles.fsyncDirectory(released);
      work.release();
    }
  }

  private void reap() {
    while (!closed) {
      try {
        work.tryAcquire(RETRY_SECONDS, TimeUnit.SECONDS);
        work.drainPermits();
        keys(released).stream().takeWhile(_ -> !closed).forEach(this::delete);
      } catch (IOException | UncheckedIOException e) {
        LOG.warn("cannot list {}: {}", released, e.toString());
      } catch (InterruptedException e) {
        return;
      }
    }
  }

  private void delete(String key) {
    try {
      store.current().deleteEphemeral(path(key));
      synchronized (this) {
        Files.delete(released.resolve(key));
        LocalFiles.fsyncDirectory(
            released); // Before the key is reused: a revived marker would delete the new volume.
      }
    } catch (IOException | RuntimeException e) {
      LOG.warn("cannot delete inline volume {}, will retry: {}", key, Failures.describe(e));
    }
  }

  private static List<String> keys(Path directory) throws IOException {
    try (Stream<Path> markers = Files.list(directory)) {
      return markers.map(marker -> marker.getFileName().toString()).toList();
    }
  }

  @Override
  public void close() {
    closed = true;
    reaper.interrupt();
  }
}
