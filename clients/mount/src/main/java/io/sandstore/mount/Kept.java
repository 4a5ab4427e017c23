package io.sandstore.mount;

import io.sandstore.client.Handover;
import io.sandstore.client.WriteBack;
import io.sandstore.host.Disk;
import io.sandstore.host.internal.IoCall;
import io.sandstore.mount.internal.files.MountRoot;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.Channels;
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
   * or meaning of any part, including node IDs and file handles, which the kernel remembers. New
   * flags and kinds of handles that an earlier release may ignore keep the version, so that a mount
   * pod can be rolled back.
   */
  private static final byte VERSION = 2;

  /**
   * The version of release 0.5.0: the whole cluster is mounted, and nodes have no cluster's tag.
   * Mounts that pass between releases keep it while they can.
   */
  private static final byte UNTAGGED_VERSION = 1;

  // Offsets in the header, the same in every version.
  private static final int RESENDS_AT = 1;
  private static final int VERSION_AT = 2;
  private static final int SUSPENDED_AT = 3;

  private static final Path NOTES = Path.of("/proc/self/fd/4");
  private static final Path NOTES_WITHOUT_PROC = Path.of("/dev/fd/4");
  private static final Path MEMORY = Path.of("/dev/shm");
  private static final int HEADER_BYTES = 8;
  private static final int WRITE_BACK = HEADER_BYTES + Handover.BYTES + ShownPlaces.BYTES;
  private static final int CLUSTER = WRITE_BACK + WriteBack.memoryBytes();
  private static final int LOCKS = CLUSTER + Handover.clusterBytes();
  private static final int NFS = LOCKS + Handover.lockBytes();
  private static final int NFS_BYTES = 56;
  private static final int ROOT = NFS + NFS_BYTES;
  private static final int BYTES = ROOT + Long.BYTES;

  private final Path file;
  private final ByteBuffer header;
  private final Handover handover;
  private final ShownPlaces places;
  private final ByteBuffer writeBack;
  private final ByteBuffer nfs;
  private final ByteBuffer root;

  private Kept(Path file, ByteBuffer all) {
    this.file = file;
    header = all.slice(0, HEADER_BYTES);
    handover =
        new Handover(
            all.slice(HEADER_BYTES, Handover.BYTES),
            all.slice(CLUSTER, Handover.clusterBytes()),
            all.slice(LOCKS, Handover.lockBytes()));
    places = new ShownPlaces(all.slice(HEADER_BYTES + Handover.BYTES, ShownPlaces.BYTES));
    writeBack = all.slice(WRITE_BACK, WriteBack.memoryBytes());
    nfs = all.slice(NFS, NFS_BYTES);
    root = all.slice(ROOT, Long.BYTES);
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
      initialize(notes, VERSION);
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

  /** Writes the state of a new mount that another release may continue. */
  public static void initialize(Path state) throws IOException {
    initialize(state, UNTAGGED_VERSION);
  }

  /** Writes all of the state, so that a lack of space shows now. */
  private static void initialize(Path state, byte version) throws IOException {
    byte[] empty = new byte[BYTES];
    empty[VERSION_AT] = version;
    Files.write(state, empty, StandardOpenOption.WRITE);
  }

  /**
   * Returns why this release cannot continue the mount that has this state. Changes nothing.
   *
   * @param exited whether the process that served it has exited
   */
  public static Optional<String> whyNotResumable(Path state, boolean exited) throws IOException {
    ByteBuffer header = ByteBuffer.allocate(HEADER_BYTES);
    try (FileChannel channel = FileChannel.open(state)) {
      channel.read(header, 0);
    }
    if (header.get(VERSION_AT) != VERSION && header.get(VERSION_AT) != UNTAGGED_VERSION) {
      return Optional.of(
          "its state has version %d, but this release needs version %d"
              .formatted(header.get(VERSION_AT), VERSION));
    }
    return exited && header.get(SUSPENDED_AT) == 0 && header.get(RESENDS_AT) == 0
        ? Optional.of("its process was killed, and crash recovery needs Linux 6.9 or later")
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
    return open(Files.exists(NOTES) ? NOTES : NOTES_WITHOUT_PROC);
  }

  static Kept open(Path path) throws IOException {
    try (FileChannel notes =
        FileChannel.open(path, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
      return new Kept(path, notes.map(FileChannel.MapMode.READ_WRITE, 0, BYTES));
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

  /** Returns the directory that a predecessor has chosen. Otherwise finds one and records it. */
  public MountRoot root(String path, IoCall<MountRoot> find) throws IOException {
    if (root.getLong(0) != 0) {
      return new MountRoot(root.getLong(0), path);
    }
    if (isMounted()) {
      return MountRoot.CLUSTER;
    }
    MountRoot found = find.run();
    if (!found.isCluster()) {
      header.put(VERSION_AT, VERSION);
    }
    root.putLong(0, found.inode());
    return found;
  }

  /** Returns true if the kernel's file handles name their cluster, and so may outlast its cache. */
  boolean hasTaggedNodes() {
    return header.get(VERSION_AT) != UNTAGGED_VERSION;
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

  /** Appends the requests that this process has read and will not answer. It must read no more. */
  void leaveUnanswered(List<byte[]> requests) throws IOException {
    try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
      OutputStream out = Channels.newOutputStream(channel.truncate(BYTES).position(BYTES));
      for (byte[] request : requests) {
        out.write(request);
      }
    }
    header.put(SUSPENDED_AT, (byte) 1);
  }

  /** Returns what {@link #leaveUnanswered} stored, or nothing if the last process was killed. */
  Optional<List<byte[]>> unanswered() throws IOException {
    if (header.get(SUSPENDED_AT) == 0) {
      return Optional.empty();
    }
    List<byte[]> requests = new ArrayList<>();
    try (FileChannel channel = FileChannel.open(file)) {
      ByteBuffer all = channel.map(FileChannel.MapMode.READ_ONLY, BYTES, channel.size() - BYTES);
      all.order(ByteOrder.nativeOrder());
      while (all.hasRemaining()) {
        requests.add(new byte[all.getInt(all.position())]); // A request starts with its length.
        all.get(requests.getLast());
      }
    }
    return Optional.of(requests);
  }

  void forgetUnanswered() {
    header.put(SUSPENDED_AT, (byte) 0);
  }

  /** See {@link NodeIds}. */
  int generation() {
    return header.getInt(4);
  }

  void setGeneration(int generation) {
    header.putInt(4, generation);
  }

  /** Returns the storage for write-back, with memory that outlives this process. */
  public WriteBack.Storage writeBack(Optional<Disk> journal) {
    return new WriteBack.Storage(writeBack, journal);
  }

  ShownPlaces places() {
    return places;
  }
}
