package io.sandstore.sim;

import io.sandstore.client.ClientConfig;
import io.sandstore.client.Handover;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WriteBack;
import io.sandstore.host.Host;
import io.sandstore.mount.RequestServer;
import io.sandstore.testkit.FileExerciser;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * What Linux does for a mount whose process may be ended by force: it keeps what has no answer, and
 * sends it to the next process again. Numbers are those of linux/fuse.h.
 */
public final class SimulatedKernel {

  private static final long RESENT = 1L << 63;
  private static final long ROOT = 1;
  private static final int EIO = 5;
  private static final int O_EXCL = 0200;
  public static final int O_RDONLY = 0;
  public static final int O_RDWR = 2;
  public static final int O_APPEND = 02000;

  /** Marks a direct read, which is what a file that is open for writing gets. */
  private static final int READ_LOCKOWNER = 2;

  private static final Duration PATIENCE = Duration.ofMinutes(10);

  /** The error of a request. */
  public static final class Failed extends IOException {
    private static final long serialVersionUID = 1;

    public static final int ENOENT = 2;
    public static final int EEXIST = 17;
    public static final int ESTALE = 116;

    public final int error;

    Failed(int opcode, int error) {
      super("operation %d: error %d".formatted(opcode, error));
      this.error = error;
    }
  }

  private record Answer(int error, ByteBuffer payload) {}

  private static final class Request {
    private final int opcode;
    private final long node;
    private final long unique;
    private final byte[] body;
    private final CompletableFuture<Answer> answer = new CompletableFuture<>();
    private boolean sent;

    private Request(int opcode, long node, long unique, byte[] body) {
      this.opcode = opcode;
      this.node = node;
      this.unique = unique;
      this.body = body;
    }

    /** As the kernel sends it now. */
    private byte[] bytes() {
      ByteBuffer all = buffer(40 + body.length).putInt(40 + body.length).putInt(opcode);
      all.putLong(sent ? unique | RESENT : unique).putLong(node);
      return all.putInt(0).putInt(0).putInt(0).putInt(0).put(body).array();
    }
  }

  private final CalmCluster cluster;
  private final String name;
  private final Host host;
  private final Random random;
  private final ByteBuffer memory = ByteBuffer.allocateDirect(Handover.BYTES);
  private final ByteBuffer pending = ByteBuffer.allocateDirect(WriteBack.memoryBytes());
  private final Map<Long, Request> unanswered = new TreeMap<>();

  /** Null for a mount without write-back. */
  public WriteBack.Storage writeBack;

  private long last;
  private boolean mounted;
  private @Nullable RequestServer server;
  private @Nullable Host process;

  /**
   * @param host of the programs, which is not the one that serves them
   */
  public SimulatedKernel(CalmCluster cluster, Host host, long seed) {
    this(cluster, "mount", host, seed);
  }

  /**
   * @param name of the process that serves
   */
  public SimulatedKernel(CalmCluster cluster, String name, Host host, long seed) {
    this.cluster = cluster;
    this.name = name;
    this.host = host;
    this.random = new Random(seed);
  }

  private static ByteBuffer buffer(int bytes) {
    return ByteBuffer.allocate(bytes).order(ByteOrder.nativeOrder());
  }

  // --- The process that serves ---

  /** Starts a process that serves, the first one or one in the place of another. */
  public void serve() {
    Host begun = cluster.begin(name);
    boolean takesOver = mounted;
    mounted = true;
    process = begun;
    begun.threads().start("main", () -> main(begun, takesOver));
  }

  private void main(Host begun, boolean takesOver) {
    ClientConfig config =
        ClientConfig.of(CalmCluster.seeds()).withBlockBytes(64 << 10).withInlineBytes(4 << 10);
    RequestServer next;
    Set<Long> again =
        unanswered.values().stream()
            .filter(request -> request.sent)
            .map(request -> request.unique)
            .collect(Collectors.toSet());
    try {
      next =
          new RequestServer(
              SandstoreClient.continued(begun, config, new Handover(memory)), writeBack, pending);
      if (takesOver) {
        next.takeOver(again);
      }
    } catch (IOException e) {
      throw new IllegalStateException(e);
    }
    unanswered.values().forEach(request -> send(begun, next, request));
    server = next;
  }

  /** Ends it by force, wherever it is. */
  public void kill() {
    server = null;
    cluster.end(name);
  }

  private void send(Host to, RequestServer serves, Request request) {
    byte[] bytes = request.bytes();
    request.sent = true;
    to.threads()
        .start(
            "request",
            () -> {
              try {
                serves.serve(bytes, (error, payload) -> answer(to, request, error, payload));
              } catch (IOException | RuntimeException e) {
                request.answer.completeExceptionally(e);
              }
            });
  }

  /** The process can be ended just before or behind it. */
  private void answer(Host from, Request request, int error, ByteBuffer payload) {
    dawdle(from);
    unanswered.remove(request.unique);
    ByteBuffer copy = buffer(payload.remaining()).put(payload.duplicate()).flip();
    request.answer.complete(new Answer(error, copy));
    dawdle(from);
  }

  private void dawdle(Host at) {
    if (random.nextInt(4) == 0) {
      try {
        at.clock().sleep(Duration.ofNanos(random.nextInt(10_000_000)));
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }
  }

  // --- What programs ask ---

  private Answer ask(int opcode, long node, int bytes, Consumer<ByteBuffer> body)
      throws IOException {
    ByteBuffer all = buffer(bytes);
    body.accept(all);
    last += 2;
    Request request = new Request(opcode, node, last, all.array());
    unanswered.put(last, request);
    RequestServer now = server;
    Host at = process;
    if (now != null && at != null) {
      send(at, now, request);
    }
    try {
      return host.clock().await(request.answer, PATIENCE);
    } catch (ExecutionException | TimeoutException | InterruptedException e) {
      throw new IllegalStateException("operation " + opcode, e);
    }
  }

  private ByteBuffer done(int opcode, long node, int bytes, Consumer<ByteBuffer> body)
      throws IOException {
    Answer answer = ask(opcode, node, bytes, body);
    if (answer.error != 0) {
      throw new Failed(opcode, answer.error);
    }
    return answer.payload;
  }

  /** Sends LOOKUP for a name in the root, and returns whether it exists. */
  public boolean exists(String name) throws IOException {
    return ask(1, ROOT, name.length() + 1, to -> to.put(ascii(name))).error == 0;
  }

  /** Sends LOOKUP for a name in the root, and returns its generation. */
  public long generation(String name) throws IOException {
    return done(1, ROOT, name.length() + 1, to -> to.put(ascii(name))).getLong(8);
  }

  public void mkdir(String name) throws IOException {
    done(9, ROOT, name.length() + 9, to -> to.putInt(0755).putInt(0).put(ascii(name)));
  }

  public void rmdir(String name) throws IOException {
    done(11, ROOT, name.length() + 1, to -> to.put(ascii(name)));
  }

  public void unlink(String name) throws IOException {
    done(10, ROOT, name.length() + 1, to -> to.put(ascii(name)));
  }

  public void rename(String from, String to) throws IOException {
    byte[] names = ascii(from + '\0' + to + '\0');
    done(12, ROOT, names.length + 8, body -> body.putLong(ROOT).put(names));
  }

  private static byte[] ascii(String text) {
    return text.getBytes(StandardCharsets.US_ASCII);
  }

  /** Makes a file and opens it. */
  public File create(String name) throws IOException {
    return create(name, O_RDWR);
  }

  /** Looks a name up, as Linux does, and creates it with O_EXCL. Returns empty if it exists. */
  public Optional<File> createExclusive(String name) throws IOException {
    try {
      return exists(name) ? Optional.empty() : Optional.of(create(name, O_RDWR | O_EXCL));
    } catch (Failed e) {
      if (e.error != Failed.EEXIST) {
        throw e;
      }
      return Optional.empty();
    }
  }

  private File create(String name, int flags) throws IOException {
    byte[] bytes = name.getBytes(StandardCharsets.UTF_8);
    ByteBuffer made =
        done(
            35, ROOT, 17 + bytes.length, to -> to.putInt(flags).putInt(0600).putLong(0).put(bytes));
    return new File(made.getLong(0), O_RDWR, made.getLong(128));
  }

  /** A file that a program has open. */
  public final class File implements FileExerciser.Exercised {

    private final long node;
    private final int flags;
    private long handle;

    private File(long node, int flags, long handle) {
      this.node = node;
      this.flags = flags;
      this.handle = handle;
    }

    /** The same file, open once more. */
    public File again() throws IOException {
      return again(O_RDWR);
    }

    public File again(int how) throws IOException {
      return new File(node, how, open(how));
    }

    /** The same descriptor after fcntl(2) has changed its flags. */
    public File withFlags(int how) {
      return new File(node, how, handle);
    }

    /** lseek(2) with SEEK_HOLE. */
    public long seekHole(int at) throws IOException {
      return done(46, node, 24, to -> to.putLong(handle).putLong(at).putInt(4)).getLong(0);
    }

    /** Closes one copy of the descriptor. Returns false if that reports a loss. */
    public boolean flush() throws IOException {
      return ask(25, node, 24, to -> to.putLong(handle)).error == 0;
    }

    /** Takes an exclusive OFD lock on the first byte. */
    public void lock() throws IOException {
      done(32, node, 48, to -> to.putLong(handle).putLong(77).putLong(0).putLong(0).putInt(1));
    }

    /** Reports that the last descriptor is closed, and returns the error number. */
    public int release() throws IOException {
      return ask(18, node, 24, to -> to.putLong(handle)).error;
    }

    /** As when a program ends: nobody listens to an error. */
    public void leave() throws IOException {
      close(handle);
    }

    private long open() throws IOException {
      return open(flags);
    }

    private long open(int how) throws IOException {
      return done(14, node, 8, to -> to.putInt(how)).getLong(0);
    }

    /** False if it says that something is lost. */
    private boolean close(long opened) throws IOException {
      Answer flushed = ask(25, node, 24, to -> to.putLong(opened));
      ask(18, node, 24, to -> to.putLong(opened)); // The kernel ignores the result of RELEASE.
      return flushed.error == 0;
    }

    @Override
    public void write(byte[] data, int at) throws IOException {
      done(
          16,
          node,
          40 + data.length,
          to ->
              to.putLong(handle)
                  .putLong(at)
                  .putInt(data.length)
                  .putInt(32, flags)
                  .position(40)
                  .put(data));
    }

    @Override
    public byte[] read(int at, int length) throws IOException {
      ByteBuffer read =
          done(
              15,
              node,
              40,
              to -> to.putLong(handle).putLong(at).putInt(length).putInt(READ_LOCKOWNER));
      byte[] bytes = new byte[read.remaining()];
      read.get(bytes);
      return bytes;
    }

    @Override
    public void truncate(int length) throws IOException {
      done(4, node, 88, to -> to.putInt(8 | 64).putInt(0).putLong(handle).putLong(length));
    }

    @Override
    public void allocate(int mode, int at, int length) throws IOException {
      long other = open();
      try {
        done(43, node, 32, to -> to.putLong(other).putLong(at).putLong(length).putInt(mode));
      } finally {
        close(other);
      }
    }

    /** fallocate(2) on this descriptor. */
    public void extend(int at, int length) throws IOException {
      done(43, node, 32, to -> to.putLong(handle).putLong(at).putLong(length));
    }

    @Override
    public void copy(int from, int to, int length) throws IOException {
      long other = open();
      int copied =
          done(
                  47,
                  node,
                  56,
                  body ->
                      body.putLong(handle)
                          .putLong(from)
                          .putLong(node)
                          .putLong(other)
                          .putLong(to)
                          .putLong(length))
              .getInt(0);
      close(other);
      if (copied != length) {
        throw new IOException("%d bytes copied of %d".formatted(copied, length));
      }
    }

    @Override
    public Optional<byte[]> map(byte[] data, int at) {
      return Optional.empty();
    }

    @Override
    public long size() throws IOException {
      flush(); // what the program starts closes its copy
      return statSize();
    }

    /** Returns the modification time that ftruncate(2) reports, in milliseconds. */
    public long truncateAndDate(int length) throws IOException {
      return mtime(
          done(4, node, 88, to -> to.putInt(8 | 64).putLong(8, handle).putLong(16, length)));
    }

    private static long mtime(ByteBuffer attributes) {
      return attributes.getLong(48) * 1000 + attributes.getInt(68) / 1_000_000;
    }

    public long statSize() throws IOException {
      return done(3, node, 16, to -> {}).getLong(24);
    }

    @Override
    public boolean force() throws IOException {
      Answer forced = ask(20, node, 16, to -> to.putLong(handle));
      if (forced.error != 0 && forced.error != EIO) {
        throw new IOException("fsync: error " + forced.error);
      }
      return forced.error == 0;
    }

    @Override
    public void reopen() throws IOException {
      if (!close(handle)) {
        throw new IOException("what was forced is said to be lost");
      }
      handle = open();
    }
  }
}
