package io.sandstore.mount;

import io.sandstore.host.BufferPool;
import io.sandstore.host.Failures;
import io.sandstore.host.LogLimit;
import io.sandstore.mount.internal.posix.BlockedCalls;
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
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The kernel's side of a mount: threads that read its requests and carry them out, as long as
 * another one reads meanwhile; else a virtual thread does.
 *
 * <p>Readers, large requests and the responses to reads share {@value #BUFFERS} buffers. A request
 * that holds one may wait for the cluster, but never for the kernel (decision 31).
 */
final class FuseSession {

  private static final Logger LOG = LoggerFactory.getLogger(FuseSession.class);

  /** Bytes of one read or write: what the kernel allows without being told otherwise. */
  static final int IO_BYTES_MAX = 1 << 20;

  static final int BUFFERS = 32;

  private static final int BUFFER_BYTES = IO_BYTES_MAX + 4096;
  private static final int READERS = 4;
  static final String READER_NAME = "fuse ";

  /** Requests up to this size are copied out, and their memory is free again. */
  private static final int SMALL_BYTES = 16 << 10;

  /**
   * The protocol's maximum. Asynchronous direct I/O keeps its background slot while it waits for
   * pages to be dropped, and writing a dirty page needs one too.
   */
  private static final int BACKGROUND_MAX = 0xffff;

  /** With this many background requests, the kernel postpones read-ahead and writeback. */
  private static final int CONGESTION_THRESHOLD = 48;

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

  private final LogLimit ioErrors = new LogLimit(Duration.ofSeconds(10), System::nanoTime);
  private final FuseKernel kernel;
  private final int fd;
  private final Handler handler;
  private final long wanted;
  private final BufferPool buffers = new BufferPool(BUFFERS, BUFFER_BYTES);
  private final Map<Long, Running> running = new ConcurrentHashMap<>();
  private final List<Thread> readers = new ArrayList<>();
  private final RequestGate gate = new RequestGate();
  private final SerialRequests serial;
  private volatile boolean resends;
  private volatile boolean suspended;

  /** Threads that wait for a request or stand by. */
  private final AtomicInteger waiting = new AtomicInteger();

  /**
   * @param fd of /dev/fuse, mounted
   * @param wanted flags of INIT, of which the kernel knows some
   */
  FuseSession(FuseKernel kernel, int fd, long wanted, Handler handler) {
    this.kernel = kernel;
    this.fd = fd;
    this.wanted = wanted;
    this.serial = new SerialRequests(() -> kernel.isReadable(fd));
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
    resume(readAgain(), () -> {});
  }

  /**
   * Takes the place of a process that has left its unanswered requests, on any kernel.
   *
   * @param beforeServing runs before the first request is answered or read
   */
  void takeOver(List<byte[]> unanswered, Runnable beforeServing) throws IOException {
    List<FuseRequest> again = new ArrayList<>();
    for (byte[] bytes : unanswered) {
      again.add(copy(MemorySegment.ofArray(bytes), bytes.length));
    }
    resume(again, beforeServing);
  }

  private void resume(List<FuseRequest> again, Runnable beforeServing) throws IOException {
    handler.takeOver(
        again.stream()
            .filter(FuseRequest::isResent)
            .map(FuseRequest::name)
            .collect(Collectors.toSet()));
    beforeServing.run();
    for (FuseRequest request : again) {
      if (gate.enter(request)) {
        serve(request);
      }
    }
    start();
  }

  /** Reads the requests that the kernel resends, and the first new one, which follows them all. */
  private List<FuseRequest> readAgain() throws IOException {
    MemorySegment memory = FuseKernel.memory(BUFFER_BYTES);
    List<FuseRequest> requests = new ArrayList<>();
    while (kernel.isReadable(fd)) {
      long count = kernel.read(fd, memory);
      if (count > 0 && !isForget(opcode(memory))) {
        FuseRequest request = copy(memory, count);
        requests.add(request);
        if (!request.isResent() && request.opcode() != Fuse.INTERRUPT) {
          break;
        }
      }
    }
    return requests;
  }

  /** Copies a request without using the pool: during a takeover, no buffer would come back. */
  @SuppressWarnings("MustBeClosedChecker") // The lease closes the arena.
  private FuseRequest copy(MemorySegment read, long count) throws KernelException {
    MemorySegment bytes = read.asSlice(0, count);
    if (count <= SMALL_BYTES) {
      return FuseRequest.of(bytes.toArray(ValueLayout.JAVA_BYTE), buffers);
    }
    Arena arena = Arena.ofShared();
    ByteBuffer own = arena.allocate(count).copyFrom(bytes).asByteBuffer();
    return FuseRequest.in(new BufferPool.Lease(own, arena::close), (int) count);
  }

  void start() {
    for (int i = 0; i < READERS; i++) {
      readers.add(Thread.ofPlatform().name(READER_NAME + i).start(this::read));
    }
  }

  /** Returns true if the kernel has offered this process what {@link #takeOver()} needs. */
  boolean resends() {
    return resends;
  }

  /**
   * Completes the running requests and stops reading. Returns those that a successor must answer,
   * or nothing if one did not complete within the limit.
   */
  Optional<List<byte[]>> suspend(Duration limit) throws InterruptedException {
    return gate.close(this::stopReaders, limit);
  }

  /** A reader that is left blocked could still take a request while this process exits. */
  private boolean stopReaders() {
    suspended = true;
    try {
      BlockedCalls.interrupt(READER_NAME);
    } catch (IOException e) {
      LOG.debug("cannot wake the readers: {}", e.toString());
    }
    return readers.stream().noneMatch(Thread::isAlive);
  }

  /** Waits until nothing is mounted any more, and what was asked is done. */
  void awaitEnd() throws InterruptedException {
    for (Thread reader : readers) {
      reader.join();
    }
    if (suspended) {
      Thread.sleep(Long.MAX_VALUE); // The caller would close the files that the successor inherits.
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

  private void read() {
    BufferPool.Lease buffer = buffers.take(BUFFER_BYTES);
    waiting.incrementAndGet();
    while (!suspended) {
      MemorySegment memory = MemorySegment.ofBuffer(buffer.buffer());
      long count = kernel.read(fd, memory);
      boolean othersRead = waiting.decrementAndGet() > 0;
      if (count == -KernelException.ENODEV || count == -KernelException.EBADF) {
        break;
      }
      serial.arrived(opcode(memory), callerThread(memory), count > SMALL_BYTES);
      if (count > 0) {
        if (dispatch(buffer, memory, (int) count, othersRead)) {
          buffer = buffers.take(BUFFER_BYTES);
        }
      } else if (count != -KernelException.ENOENT
          && count != -KernelException.EINTR
          && count != -KernelException.EAGAIN) {
        LOG.error("cannot read /dev/fuse (errno {}): no more requests will be served", -count);
        break;
      }
      waiting.incrementAndGet();
      serial.awaitTurn();
    }
    buffer.close();
  }

  private static int callerThread(MemorySegment memory) {
    return memory.get(ValueLayout.JAVA_INT, 32);
  }

  private static int opcode(MemorySegment memory) {
    return memory.get(ValueLayout.JAVA_INT, 4);
  }

  /** Nothing is remembered of an inode, and nobody waits for an answer. */
  private static boolean isForget(int opcode) {
    return opcode == Fuse.FORGET || opcode == Fuse.BATCH_FORGET;
  }

  /** Returns true if the request has taken over the reader's buffer. */
  private boolean dispatch(BufferPool.Lease buffer, MemorySegment memory, int count, boolean here) {
    if (isForget(opcode(memory))) {
      return false;
    }
    try {
      boolean large = count > SMALL_BYTES;
      FuseRequest request = large ? FuseRequest.in(buffer, count) : copy(memory, count);
      if (!gate.enter(request)) {
        return false;
      }
      if (here && request.opcode() != Fuse.INTERRUPT && request.opcode() != Fuse.SETLKW) {
        running.put(request.unique(), new Running(Thread.currentThread(), request));
        run(request, large ? null : memory);
        Thread.interrupted(); // that was for this request
      } else {
        serve(request);
      }
      return large;
    } catch (KernelException e) {
      LOG.error("invalid request from the kernel: {}", e.getMessage());
      return false;
    }
  }

  private void serve(FuseRequest request) throws KernelException {
    if (request.opcode() == Fuse.INTERRUPT) {
      try {
        interrupt(request);
      } finally {
        gate.leave(request);
      }
      return;
    }
    Thread thread = Thread.ofVirtual().unstarted(() -> run(request, null));
    running.put(request.unique(), new Running(thread, request));
    thread.start();
  }

  private void interrupt(FuseRequest request) throws KernelException {
    long unique = request.nextLong();
    Running target = running.get(unique);
    if (target == null) {
      answer(request.unique(), -KernelException.EAGAIN, Replies.NOTHING, null); // over, or not yet
    } else if (target.opcode == Fuse.SETLKW) {
      gate.interruptLockWait(unique, request);
      interrupt(unique, target);
    } else if (HARMLESS.contains(target.opcode) || target.opcode == Fuse.SETLK) {
      // SETLK can be interrupted only while it waits for another mount's delegation.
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

  /** The caller gets only the error number, so the log must give the cause of an EIO. */
  private void logFailure(FuseRequest request, IOException e, int error) {
    String format = "operation {} on inode {} failed: {}{}";
    if (error == KernelException.EIO) {
      ioErrors.say(
          more -> LOG.warn(format, request.opcode(), request.node(), Failures.describe(e), more));
    } else {
      LOG.debug(format, request.opcode(), request.node(), e.toString(), "");
    }
  }

  /**
   * @param spare for the response, unless the request has a buffer
   */
  private void run(FuseRequest request, @Nullable MemorySegment spare) {
    long begin = System.nanoTime();
    int error = 0;
    ByteBuffer payload = Replies.NOTHING;
    try {
      payload = request.opcode() == Fuse.INIT ? begin(request) : handler.handle(request);
    } catch (IOException e) {
      error = number(e);
      logFailure(request, e, error);
    } catch (RuntimeException | Error e) { // a class whose file was replaced, for instance
      error = KernelException.EIO;
      LOG.error("operation {} on inode {} failed", request.opcode(), request.node(), e);
    } finally {
      running.remove(request.unique());
      MemorySegment own = request.memory();
      if (gate.mayAnswer(request)) {
        answer(
            request.unique(),
            -error,
            error == 0 ? payload : Replies.NOTHING,
            own == null ? spare : own);
      }
      handler.answered(request);
      request.releaseBuffer();
      gate.leave(request);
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
    resends = (offered & Fuse.HAS_RESEND) != 0;
    if (!resends) {
      LOG.info("on Linux before 6.9, the mount is lost if this process is killed");
    }
    if ((wanted & ~offered & Fuse.HAS_SYNCFS) != 0) {
      LOG.info("this kernel does not pass syncfs on to the mount: use 'sync MOUNTPOINT' instead");
    }
    LOG.info("FUSE {}.{}, flags {}", major, minor, Long.toHexString(agreed));
    ByteBuffer out = Replies.buffer(64);
    out.putInt(Fuse.MAJOR).putInt(Math.min(minor, Fuse.MINOR)).putInt(readAhead);
    out.putInt((int) agreed);
    out.putShort((short) BACKGROUND_MAX).putShort((short) CONGESTION_THRESHOLD);
    out.putInt(IO_BYTES_MAX).putInt(1);
    // Few programs have their memory begin with a page; the kernel allows 256 unless told
    // otherwise.
    out.putShort((short) (IO_BYTES_MAX / kernel.pageSize() + 1)).putShort((short) 0);
    out.putInt((int) (agreed >>> 32));
    return out.position(64).flip();
  }
}
