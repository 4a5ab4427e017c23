package io.sandstore.mount;

import io.sandstore.client.Handover;
import io.sandstore.client.WriteBack;
import java.io.IOException;
import java.io.InputStream;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;

/**
 * What outlives the process that serves a mount, because another one holds it as well: the device's
 * descriptor, and notes of what is open and under way. The other one is a shell (keeper.sh), which
 * starts the next when one is ended by force.
 */
public final class Kept {

  /** The device, in the keeper and in whoever it starts. */
  static final int DEVICE = 3;

  private static final Path NOTES = Path.of("/proc/self/fd/4");
  private static final Path NOTES_WITHOUT_PROC = Path.of("/dev/fd/4");
  private static final Path MEMORY = Path.of("/dev/shm");
  private static final int HEADER_BYTES = 8;
  private static final int WRITE_BACK = HEADER_BYTES + Handover.BYTES + ShownPlaces.BYTES;
  private static final int CLUSTER = WRITE_BACK + WriteBack.memoryBytes();
  private static final int LOCKS = CLUSTER + Handover.clusterBytes();
  private static final int NFS = LOCKS + Handover.lockBytes();
  private static final int NFS_BYTES = 64;
  private static final int BYTES = NFS + NFS_BYTES;

  private final ByteBuffer header;
  private final Handover handover;
  private final ShownPlaces places;
  private final ByteBuffer writeBack;
  private final ByteBuffer nfs;

  private Kept(ByteBuffer all) {
    header = all.slice(0, HEADER_BYTES);
    handover =
        new Handover(
            all.slice(HEADER_BYTES, Handover.BYTES),
            all.slice(CLUSTER, Handover.clusterBytes()),
            all.slice(LOCKS, Handover.lockBytes()));
    places = new ShownPlaces(all.slice(HEADER_BYTES + Handover.BYTES, ShownPlaces.BYTES));
    writeBack = all.slice(WRITE_BACK, WriteBack.memoryBytes());
    nfs = all.slice(NFS, NFS_BYTES);
  }

  /**
   * What to run so that a command serves a mount and is followed by another one.
   *
   * @throws IOException if there is no room for the notes
   */
  public static List<String> keeper(List<String> server) throws IOException {
    return keeper(server, "/dev/fuse");
  }

  /** As {@link #keeper(List)}, for an NFS server, which needs no device. */
  public static List<String> keeperWithoutDevice(List<String> server) throws IOException {
    return keeper(server, "/dev/null");
  }

  private static List<String> keeper(List<String> server, String device) throws IOException {
    Path directory =
        Files.isWritable(MEMORY) ? MEMORY : Path.of(System.getProperty("java.io.tmpdir"));
    Path notes = Files.createTempFile(directory, "sandstore-mount-", "");
    try (RandomAccessFile file = new RandomAccessFile(notes.toFile(), "rw")) {
      file.write(new byte[BYTES]); // all of it: where there is no room, here and not later
    } catch (IOException e) {
      Files.delete(notes);
      throw e;
    }
    List<String> command = new ArrayList<>(List.of("sh", "-c", script(), "sandstore-mount"));
    command.add(notes.toString());
    command.add(device);
    command.addAll(server);
    return command;
  }

  private static String script() throws IOException {
    try (InputStream script = Kept.class.getResourceAsStream("keeper.sh")) {
      if (script == null) {
        throw new IOException("keeper.sh is missing in this build");
      }
      return new String(script.readAllBytes(), StandardCharsets.UTF_8);
    }
  }

  /** What the keeper that started this process holds. */
  public static Kept open() throws IOException {
    Path path = Files.exists(NOTES) ? NOTES : NOTES_WITHOUT_PROC;
    try (FileChannel notes =
        FileChannel.open(path, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
      return new Kept(notes.map(FileChannel.MapMode.READ_WRITE, 0, BYTES));
    }
  }

  /** For the client that serves it. */
  public Handover handover() {
    return handover;
  }

  /** Returns the memory for an NFS server's port and key: zeros, or what a predecessor left. */
  public ByteBuffer nfs() {
    return nfs;
  }

  /** True if a process before this one has mounted it. */
  boolean isMounted() {
    return header.get(0) != 0;
  }

  void mounted() {
    header.put(0, (byte) 1);
  }

  /** See {@link NodeIds}. */
  int generation() {
    return header.getInt(4);
  }

  void setGeneration(int generation) {
    header.putInt(4, generation);
  }

  /** See {@link WriteBack#enable}. */
  ByteBuffer writeBack() {
    return writeBack;
  }

  ShownPlaces places() {
    return places;
  }
}
