package io.sandstore.rocksdb;

import io.sandstore.replication.CorruptLogException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Where a store lies in a node's data directory, and what becomes of a damaged one. */
public final class MetadataDirectory {
  private final Path data;

  public MetadataDirectory(Path data) {
    this.data = data;
  }

  Path path() {
    return data.resolve("metadata");
  }

  private Path aside() {
    return data.resolve("metadata.damaged");
  }

  private Path marker() {
    return path().resolve("DAMAGED");
  }

  void markDamaged() throws IOException {
    Files.write(marker(), new byte[0]);
    Checkpoints.fsync(path());
  }

  boolean isMarkedDamaged() {
    return Files.exists(marker());
  }

  void markIntact() throws IOException {
    Files.delete(marker());
  }

  /** Throws if an earlier process found the store damaged. */
  public void requireIntact() throws CorruptLogException {
    if (isMarkedDamaged()) {
      throw new CorruptLogException("the metadata in " + path() + " was found damaged");
    }
  }

  /** Moves the store out of the way, for an operator to examine. */
  public void setAside() throws IOException {
    if (Files.exists(path())) {
      dropAside();
      Files.move(path(), aside());
      Checkpoints.fsync(data);
    }
  }

  public void dropAside() throws IOException {
    Checkpoints.delete(aside());
  }
}
