package io.sandstore.sim;

import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import io.sandstore.replication.Profile;
import io.sandstore.replication.Site;
import io.sandstore.replication.SortedStore;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** Sorted rows in memory. Each checkpoint is one file on a simulated disk. */
public final class SimSortedStore implements SortedStore {

  private final Disk disk;
  private final RandomGenerator random;
  private TreeMap<byte[], byte[]> rows = new TreeMap<>(Arrays::compareUnsigned);
  private long current = NO_CHECKPOINT;
  private long received = NO_CHECKPOINT;

  private SimSortedStore(Site site) {
    this.disk = site.disk();
    this.random = site.host().random();
  }

  /** Returns a profile that uses this store in place of RocksDB. */
  public static Profile in(Profile profile) {
    InvocationHandler handler =
        (_, method, arguments) -> {
          if (method.getName().equals("metadata") && profile.line().contains("rocksdb")) {
            return Optional.of(new SimSortedStore((Site) arguments[0]));
          }
          try {
            return method.invoke(profile, arguments);
          } catch (InvocationTargetException e) {
            throw e.getCause();
          }
        };
    return (Profile)
        Proxy.newProxyInstance(
            Profile.class.getClassLoader(), new Class<?>[] {Profile.class}, handler);
  }

  private static String path(long checkpoint) {
    return "metadata/" + checkpoint;
  }

  @Override
  public byte @Nullable [] get(byte[] key) {
    return rows.get(key);
  }

  @Override
  public List<Row> scan(byte[] from, byte[] to, int limit) {
    return first(rows.subMap(from, true, to, false), limit);
  }

  @Override
  public List<Row> scanBackward(byte[] from, byte[] to, int limit) {
    return first(rows.subMap(from, true, to, false).descendingMap(), limit);
  }

  private static List<Row> first(Map<byte[], byte[]> range, int limit) {
    return range.entrySet().stream()
        .limit(limit)
        .map(row -> new Row(row.getKey(), row.getValue()))
        .toList();
  }

  @Override
  public long commit(long base, Iterator<Row> changes) throws IOException {
    if (base != current) {
      throw new InterruptedIOException("the store has left checkpoint " + base);
    }
    TreeMap<byte[], byte[]> next = new TreeMap<>(rows);
    changes.forEachRemaining(
        row -> next.compute(row.key(), (_, _) -> row.value().length == 0 ? null : row.value()));
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    for (Map.Entry<byte[], byte[]> row : next.entrySet()) {
      put(bytes, row.getKey());
      put(bytes, row.getValue());
    }
    long id = random.nextLong(1, Long.MAX_VALUE);
    write(id, bytes.toByteArray());
    rows = next;
    current = id;
    return id;
  }

  private static void put(OutputStream out, byte[] bytes) throws IOException {
    new DataOutputStream(out).writeInt(bytes.length);
    out.write(bytes);
  }

  private static byte[] take(InputStream in) throws IOException {
    return in.readNBytes(new DataInputStream(in).readInt());
  }

  private void write(long checkpoint, byte[] bytes) throws IOException {
    disk.delete("metadata/partial");
    try (DiskFile file = disk.open("metadata/partial", true)) {
      file.write(ByteBuffer.wrap(bytes), 0);
      file.force();
    }
    disk.rename("metadata/partial", path(checkpoint));
    disk.forceDirectory("metadata");
  }

  private byte[] read(long checkpoint) throws IOException {
    try (DiskFile file = disk.open(path(checkpoint), false)) {
      ByteBuffer bytes = ByteBuffer.allocate((int) file.size());
      file.readFully(bytes, 0);
      return bytes.array();
    }
  }

  @Override
  public void open(long checkpoint) throws IOException {
    rows = new TreeMap<>(Arrays::compareUnsigned);
    current = checkpoint;
    InputStream in =
        new ByteArrayInputStream(checkpoint == NO_CHECKPOINT ? new byte[0] : read(checkpoint));
    while (in.available() > 0) {
      rows.put(take(in), take(in));
    }
  }

  @Override
  public void keepOnly(long checkpoint) throws IOException {
    for (String name : disk.list("metadata")) {
      if (checkpoint == current && !List.of("" + current, "" + received).contains(name)) {
        disk.delete("metadata/" + name);
      }
    }
  }

  @Override
  public void export(long checkpoint, OutputStream out) throws IOException {
    put(out, read(checkpoint));
  }

  @Override
  public void receive(long checkpoint, InputStream in) throws IOException {
    write(checkpoint, take(in));
    received = checkpoint;
  }

  @Override
  public void close() {}
}
