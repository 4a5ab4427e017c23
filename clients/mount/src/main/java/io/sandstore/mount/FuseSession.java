package io.sandstore.mount;

import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The kernel's side of a mount: threads that read its requests and carry them out, as long as
 * another one reads meanwhile; else a virtual thread does. Requests with data stay in the piece of
 * memory that they were read into, of which there are {@value #MEMORIES}; when all are in use no
 * more is read.
 */
final class FuseSession {

  private static final Logger LOG = LoggerFactory.getLogger(FuseSession.class);

  /** Bytes of one read or write: what the kernel allows without being told otherwise. */
  static final int IO_BYTES_MAX = 1 << 20;

  private static final int HEADERS_BYTES = 4096;
  private static final int READERS = 4;
  private static final int MEMORIES = 32;

  /** Requests up to this size are copied out, and their memory is free again. */
  private static final int SMALL_BYTES = 16 << 10;

  private static final int BACKGROUND_MAX = 64;

  /** How long a request may take although a signal wants it to end. */
  private static final Duration PATIENCE = Duration.ofSeconds(5);

  /** A request that takes longer is logged. */
  private static final Duration SLOW = Duration.ofSeconds(1);

  /** Those that change nothing, so that they can be given up. */
  private static final Set<Integer> HARMLESS =
      Set.of(
          Fuse.LOOKUP,
          Fuse.GETATTR,
          Fuse.READLINK,
          Fuse.READ,
          Fuse.STATFS,
          Fuse.GETXATTR,
          Fuse.LISTXATTR,
          Fuse.OPENDIR,
          Fuse.READDIR,
          Fuse.GETLK,
          Fuse.ACCESS,
          Fuse.LSEEK);

  /** Carries out requests, several at a time. */
  interface Handler {
    /**
     * @return what follows the header of the answer, from its position to its limit; in the
     *     request's own room, or anywhere
     */
    ByteBuffer handle(FuseRequest request) throws IOException;

    /** The kernel has the answer, and does not ask for the same again. */
    void answered(FuseRequest request);

    /**
     * Takes the place of a process before this one.
     *
     * @param unanswered names of the requests that it had not answered, which come now
     */
    void takeOver(Set<Long> unanswered) throws IOException;
  }

  private record Running(Thread thread, int opcode, long sinceNanos) {
    Running(Thread thread, FuseRequest request) {
      this(thread, request.opcode(), System.nanoTime());
    }
  }

  private final FuseKernel kernel;
  private final int fd;
  private final Handler handler;
  private final long wanted;
  private final BlockingQueue<MemorySegment> memories = new LinkedBlockingQueue<>();
  private final AtomicInteger made = new AtomicInteger();
  private final Map<Long, Running> running = new ConcurrentHashMap<>();
  private final List<Thread> readers = new ArrayList<>();

  /** Threads that wait for a request. */
  private final AtomicInteger waiting = new AtomicInteger();

  /**
   * @param fd of /dev/fuse, mounted
   * @param wanted flags of INIT, of which the kernel knows some
   */
  FuseSession(FuseKernel kernel, int fd, long wanted, Handler handler) {
    this.kernel = kernel;
    this.fd = fd;
    this.wanted = wanted;
    this.handler = handler;
  }

  /**
   * Takes the place of a process that was ended: what that one had not answered comes again.
   * Nothing is done before all of it is here: what is not among it had its answer.
   *
   * @throws IOException if the kernel cannot do that
   */
  void takeOver() throws IOException {
    MemorySegment notice = FuseKernel.memory(Fuse.OUT_HEADER_BYTES);
    notice.set(ValueLayout.JAVA_INT, 0, Fuse.OUT_HEADER_BYTES);
    notice.set(ValueLayout.JAVA_INT, 4, Fuse.NOTIFY_RESEND);
    long written = kernel.write(fd, notice, Fuse.OUT_HEADER_BYTES);
    if (written < 0) {
      throw new IOException(
          ("cannot take over the mount after its process exited (errno %d):"
                  + " this needs Linux 6.9 or later; unmount and mount again")
              .formatted(-written));
    }
    MemorySegment memory = FuseKernel.memory(IO_BYTES_MAX + HEADERS_BYTES);
    List<FuseRequest> again = new ArrayList<>();
    long next = readAgain(memory, again);
    handler.takeOver(
        again.stream()
            .filter(FuseRequest::isResent)
            .map(FuseRequest::name)
            .collect(Collectors.toSet()));
    for (FuseRequest request : again) {
      serve(request);
    }
    if (next > 0) {
      serve(copy(memory, next));
    }
    start();
  }

  /**
   * Reads what the kernel sends again, which is before all that is new.
   *
   * @return the length of a new request, which is in the memory; 0: none has come
   */
  private long readAgain(MemorySegment memory, List<FuseRequest> again) throws IOException {
    while (kernel.isReadable(fd)) {
      long count = kernel.read(fd, memory);
      if (count <= 0 || isForget(opcode(memory))) {
        continue;
      }
      boolean resent = (memory.get(ValueLayout.JAVA_LONG, 8) & Fuse.RESENT) != 0;
      if (!resent && opcode(memory) != Fuse.INTERRUPT) {
        return count;
      }
      again.add(copy(memory, count));
    }
    return 0;
  }

  /**
   * In memory of its own, be it one piece more than there are otherwise: none comes back before all
   * requests are here.
   */
  private FuseRequest copy(MemorySegment read, long count) throws KernelException {
    if (!keepsMemory(read, count)) {
      return request(read, count);
    }
    made.incrementAndGet();
    MemorySegment own = FuseKernel.memory(IO_BYTES_MAX + HEADERS_BYTES);
    MemorySegment.copy(read, 0, own, 0, count);
    return request(own, count);
  }

  void start() {
    for (int i = 0; i < READERS; i++) {
      readers.add(Thread.ofPlatform().name("fuse " + i).start(this::read));
    }
  }

  /** Waits until nothing is mounted any more, and what was asked is done. */
  void awaitEnd() throws InterruptedException {
    for (Thread reader : readers) {
      reader.join();
    }
    for (Running left : running.values()) {
      left.thread.join();
    }
  }

  void awaitEndQuietly() {
    try {
      awaitEnd();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private MemorySegment memory() throws InterruptedException {
    MemorySegment free = memories.poll();
    if (free != null) {
      return free;
    }
    if (made.incrementAndGet() <= MEMORIES) {
      return FuseKernel.memory(IO_BYTES_MAX + HEADERS_BYTES);
    }
    made.decrementAndGet();
    return memories.take();
  }

  private void read() {
    try {
      while (true) {
        MemorySegment memory = memory();
        boolean kept = false;
        try {
          waiting.incrementAndGet();
          long count = kernel.read(fd, memory);
          boolean othersRead = waiting.decrementAndGet() > 0;
          if (count == -KernelException.ENODEV || count == -KernelException.EBADF) {
            return;
          }
          if (count > 0) {
            kept = take(memory, count, othersRead);
          } else if (count != -KernelException.ENOENT
              && count != -KernelException.EINTR
              && count != -KernelException.EAGAIN) {
            LOG.error("cannot read /dev/fuse (errno {}): no more requests will be served", -count);
            return;
          }
        } finally {
          if (!kept) {
            memories.add(memory);
          }
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private static int opcode(MemorySegment memory) {
    return memory.get(ValueLayout.JAVA_INT, 4);
  }

  /** Nothing is remembered of an inode, and nobody waits for an answer. */
  private static boolean isForget(int opcode) {
    return opcode == Fuse.FORGET || opcode == Fuse.BATCH_FORGET;
  }

  private static boolean keepsMemory(MemorySegment memory, long count) {
    return opcode(memory) == Fuse.READ || count > SMALL_BYTES;
  }

  private static FuseRequest request(MemorySegment memory, long count) throws KernelException {
    return keepsMemory(memory, count)
        ? FuseRequest.in(memory, count)
        : FuseRequest.of(memory.asSlice(0, count).toArray(ValueLayout.JAVA_BYTE));
  }

  /** True if the request keeps the memory until it is answered. */
  private boolean take(MemorySegment memory, long count, boolean here) {
    if (isForget(opcode(memory))) {
      return false;
    }
    try {
      FuseRequest request = request(memory, count);
      if (here && request.opcode() != Fuse.INTERRUPT && request.opcode() != Fuse.SETLKW) {
        running.put(request.unique(), new Running(Thread.currentThread(), request));
        run(request, memory);
        Thread.interrupted(); // that was for this request
      } else {
        serve(request);
      }
      return request.memory() != null;
    } catch (KernelException e) {
      LOG.error("invalid request from the kernel: {}", e.getMessage());
      return false;
    }
  }

  private void serve(FuseRequest request) throws KernelException {
    if (request.opcode() == Fuse.INTERRUPT) {
      interrupt(request);
      return;
    }
    Thread thread = Thread.ofVirtual().unstarted(() -> run(request, request.memory()));
    running.put(request.unique(), new Running(thread, request));
    thread.start();
  }

  private void interrupt(FuseRequest request) throws KernelException {
    long unique = request.nextLong();
    Running target = running.get(unique);
    if (target == null) {
      answer(request.unique(), -KernelException.EAGAIN, Replies.NOTHING, null); // over, or not yet
    } else if (target.opcode == Fuse.SETLKW) {
      interrupt(unique, target);
    } else if (HARMLESS.contains(target.opcode)) {
      Thread.startVirtualThread(() -> interruptLater(unique, target));
    }
  }

  /** A timer's signal is no reason to end what takes milliseconds. */
  private void interruptLater(long unique, Running target) {
    try {
      Thread.sleep(PATIENCE.minusNanos(System.nanoTime() - target.sinceNanos));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    interrupt(unique, target);
  }

  /** Unless it is over: its thread may do something else by now. */
  private void interrupt(long unique, Running target) {
    running.computeIfPresent(
        unique,
        (name, now) -> {
          if (now.equals(target)) {
            now.thread.interrupt();
          }
          return now;
        });
  }

  /**
   * @param room for the response; null if the request has none
   */
  private void run(FuseRequest request, @Nullable MemorySegment room) {
    long begin = System.nanoTime();
    int error = 0;
    ByteBuffer payload = Replies.NOTHING;
    try {
      payload = request.opcode() == Fuse.INIT ? begin(request) : handler.handle(request);
    } catch (IOException e) {
      error = number(e);
      LOG.debug(
          "operation {} on inode {} failed: {}", request.opcode(), request.node(), e.toString());
    } catch (RuntimeException | Error e) { // a class whose file was replaced, for instance
      error = KernelException.EIO;
      LOG.error("operation {} on inode {} failed", request.opcode(), request.node(), e);
    } finally {
      running.remove(request.unique());
      answer(request.unique(), -error, error == 0 ? payload : Replies.NOTHING, room);
      handler.answered(request);
      MemorySegment memory = request.memory();
      if (memory != null) {
        memories.add(memory);
      }
    }
    long millis = (System.nanoTime() - begin) / 1_000_000;
    if (millis > SLOW.toMillis() && request.opcode() != Fuse.SETLKW) {
      LOG.warn("operation {} on inode {} took {} ms", request.opcode(), request.node(), millis);
    }
  }

  /** The error of Linux that says best what happened. */
  static int number(IOException e) {
    return switch (e) {
      case KernelException own -> own.number();
      case PosixException posix -> number(posix.errno());
      case InterruptedIOException interrupted -> KernelException.EINTR;
      default -> KernelException.EIO;
    };
  }

  private static int number(Errno errno) {
    return switch (errno) {
      case EPROTO -> KernelException.EOPNOTSUPP; // the cluster is of a release without it
      case ETIMEDOUT, NOT_PRIMARY, SESSION_EXPIRED, MISMATCH, UNRECOGNIZED, OK ->
          KernelException.EIO;
      default -> errno.getNumber();
    };
  }

  private void answer(long unique, int error, ByteBuffer payload, @Nullable MemorySegment own) {
    if (own != null) {
      write(unique, error, payload, own);
      return;
    }
    try (Arena arena = Arena.ofConfined()) {
      write(unique, error, payload, arena.allocate(Fuse.OUT_HEADER_BYTES + payload.remaining()));
    }
  }

  /**
   * @param out where the payload lies already, behind the header's room, if it is no other memory
   */
  private void write(long unique, int error, ByteBuffer payload, MemorySegment out) {
    int length = Fuse.OUT_HEADER_BYTES + payload.remaining();
    ByteBuffer bytes = out.asByteBuffer().order(ByteOrder.nativeOrder());
    bytes.putInt(length).putInt(error).putLong(unique);
    if (!payload.isDirect()) {
      bytes.put(payload);
    }
    long written = kernel.write(fd, out, length);
    if (written < 0 && written != -KernelException.ENOENT && written != -KernelException.ENODEV) {
      LOG.error("cannot write to /dev/fuse (errno {}): response of {} bytes", -written, length);
    }
  }

  /** What this end and the kernel agree upon. */
  private ByteBuffer begin(FuseRequest request) throws KernelException {
    int major = request.nextInt();
    int minor = request.nextInt();
    int readAhead = request.nextInt();
    long offered = Integer.toUnsignedLong(request.nextInt());
    if (major != Fuse.MAJOR || minor < Fuse.MINOR_MIN) {
      LOG.error(
          "the kernel supports FUSE {}.{}, but 7.31 or later is required (Linux 5.4)",
          major,
          minor);
      throw new KernelException(KernelException.EOPNOTSUPP, "the kernel's FUSE version is too old");
    }
    if ((offered & Fuse.INIT_EXT) != 0) {
      offered |= Integer.toUnsignedLong(request.nextInt()) << 32;
    }
    long agreed = offered & wanted;
    if ((offered & Fuse.HAS_RESEND) == 0) {
      LOG.warn("on Linux before 6.9, the mount is lost if this process is killed");
    }
    if ((wanted & ~offered & Fuse.HAS_SYNCFS) != 0) {
      LOG.warn("this kernel does not pass syncfs on to the mount: use 'sync MOUNTPOINT' instead");
    }
    LOG.info("FUSE {}.{}, flags {}", major, minor, Long.toHexString(agreed));
    ByteBuffer out = Replies.buffer(64);
    out.putInt(Fuse.MAJOR).putInt(Math.min(minor, Fuse.MINOR)).putInt(readAhead);
    out.putInt((int) agreed);
    out.putShort((short) BACKGROUND_MAX).putShort((short) (BACKGROUND_MAX * 3 / 4));
    out.putInt(IO_BYTES_MAX).putInt(1);
    // Few programs have their memory begin with a page; the kernel allows 256 unless told
    // otherwise.
    out.putShort((short) (IO_BYTES_MAX / kernel.pageSize() + 1)).putShort((short) 0);
    out.putInt((int) (agreed >>> 32));
    return out.position(64).flip();
  }
}
