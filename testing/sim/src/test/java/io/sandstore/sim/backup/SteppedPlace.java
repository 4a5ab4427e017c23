package io.sandstore.sim.backup;

import io.sandstore.backup.BackupPlace;
import io.sandstore.backup.DamagedBackupException;
import io.sandstore.backup.RepositoryUnavailableException;
import java.io.IOException;
import java.util.Arrays;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.function.BooleanSupplier;

/** A repository in memory that can be full, and pauses or kills its caller before any change. */
final class SteppedPlace implements BackupPlace {

  final NavigableMap<String, byte[]> files = new TreeMap<>();
  long capacity = Long.MAX_VALUE;
  boolean dead;
  boolean deletes = true;
  boolean deniesDeletion;

  /** Decides for each request whether its response is lost. A change still takes effect. */
  BooleanSupplier losesResponse = () -> false;

  private int countdown = -1;
  private Callable<?> action = () -> 0;

  /** Runs an action once, after so many more changes and before the next. */
  void after(int changes, Callable<?> once) {
    countdown = changes;
    action = once;
  }

  /** Cancels the action, and returns true if it has run. */
  boolean disarm() {
    boolean ran = countdown < 0;
    countdown = -1;
    dead = false;
    return ran;
  }

  boolean kill() {
    dead = true;
    return true;
  }

  void reset(Map<String, byte[]> to) {
    files.clear();
    files.putAll(to);
  }

  long size() {
    return files.values().stream().mapToLong(file -> file.length).sum();
  }

  private void respond() throws IOException {
    if (losesResponse.getAsBoolean()) {
      throw new RepositoryUnavailableException(new IOException("no response"));
    }
  }

  private void step() throws IOException {
    if (countdown-- == 0) {
      try {
        action.call();
      } catch (Exception e) {
        throw new AssertionError(e);
      }
    }
    if (dead) {
      throw new IOException("killed");
    }
  }

  @Override
  public NavigableMap<String, Long> list(String folder) throws IOException {
    respond();
    NavigableMap<String, Long> found = new TreeMap<>();
    files.subMap(folder + "/", folder + "0").forEach((n, b) -> found.put(n, (long) b.length));
    return found;
  }

  @Override
  public void put(String name, byte[] bytes, int length) throws IOException {
    step();
    if (size() + length > capacity) {
      throw new IOException("no space");
    }
    files.put(name, Arrays.copyOf(bytes, length));
    respond();
  }

  @Override
  public boolean supportsDelete() {
    return deletes;
  }

  @Override
  public void delete(String name) throws IOException {
    step();
    if (deniesDeletion) {
      throw new IOException("access denied");
    }
    files.remove(name);
    respond();
  }

  @Override
  public byte[] read(String name, long offset, int length) throws IOException {
    respond();
    byte[] file = files.get(name);
    if (file == null || offset + length > file.length) {
      throw new DamagedBackupException(name, "is missing or truncated");
    }
    return Arrays.copyOfRange(file, (int) offset, (int) offset + length);
  }
}
