package io.sandstore.mount;

import io.sandstore.client.Handover;
import io.sandstore.client.WriteBack;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * What outlives the process that serves a mount, because another one holds it as well: the device's
 * descriptor, and notes of what is open and under way. The other one is a shell (keeper.sh), which
 * starts the next when one is ended by force.
 */
public final class Kept {

  /** The device, in the keeper and in whoever it starts. */
  static final int DEVICE = 3;

  /**
   * Another release may inherit the state (decision 90). Raise this with every change to the layout
   * or meaning of any part, including node IDs and file handles, which the kernel remembers.
   */
  private static final byte VERSION = 1;

  // Offsets in the header, the same in every version.
  private static final int RESENDS_AT = 1;
  private static final int VERSION_AT = 2;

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
    try {
      initialize(notes);
    } catch (IOException e) {
      Files.delete(notes);
      throw e;
    }
    return command(notes.toString(), device, server);
  }

  /** As {@link #keeper(List)}, for a caller that passes the device and the state as 3 and 4. */
  public static List<String> keeperWithDescriptors(List<String> server) throws IOException {
    return command("", "", server);
  }

  private static List<String> command(String notes, String device, List<String> server)
      throws IOException {
    List<String> command =
        new ArrayList<>(List.of("sh", "-c", script(), "sandstore-mount", notes, device));
    command.addAll(server);
    return command;
  }

  /** Writes the state of a new mount. All of it, so that a lack of space shows now. */
  public static void initialize(Path state) throws IOException {
    byte[] empty = new byte[BYTES];
    empty[VERSION_AT] = VERSION;
    Files.write(state, empty, StandardOpenOption.WRITE);
  }

  /** Returns why this release cannot continue the mount that has this state. Changes nothing. */
  public static Optional<String> whyNotResumable(Path state) throws IOException {
    ByteBuffer header = ByteBuffer.allocate(HEADER_BYTES);
    try (FileChannel channel = FileChannel.open(state)) {
      channel.read(header, 0);
      if (header.get(VERSION_AT) != VERSION || channel.size() != BYTES) {
        return Optional.of(
            "its state has version %d and %d bytes, but this release needs version %d and %d bytes"
                .formatted(header.get(VERSION_AT), channel.size(), VERSION, BYTES));
      }
    }
    return header.get(RESENDS_AT) == 0
        ? Optional.of("a takeover needs Linux 6.9 or later")
        : Optional.empty();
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

  /** Records whether the kernel can resend requests to a successor. */
  void setResends(boolean resends) {
    header.put(RESENDS_AT, (byte) (resends ? 1 : 0));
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
