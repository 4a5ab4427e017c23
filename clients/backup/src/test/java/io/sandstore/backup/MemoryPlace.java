package io.sandstore.backup;

import java.util.Arrays;
import java.util.NavigableMap;
import java.util.TreeMap;

/** A repository in memory. */
public final class MemoryPlace implements BackupPlace {
  public final NavigableMap<String, byte[]> files = new TreeMap<>();
  public int reads;

  @Override
  public NavigableMap<String, Long> list(String folder) {
    NavigableMap<String, Long> found = new TreeMap<>();
    files.subMap(folder + "/", folder + "0").forEach((n, b) -> found.put(n, (long) b.length));
    return found;
  }

  @Override
  public void put(String name, byte[] bytes, int length) {
    files.put(name, Arrays.copyOf(bytes, length));
  }

  @Override
  public byte[] read(String name, long offset, int length) throws DamagedBackupException {
    reads++;
    byte[] file = files.get(name);
    if (file == null || offset + length > file.length) {
      throw new DamagedBackupException(name, "is truncated");
    }
    return Arrays.copyOfRange(file, (int) offset, (int) offset + length);
  }
}
