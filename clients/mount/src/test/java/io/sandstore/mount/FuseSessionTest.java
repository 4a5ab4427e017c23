package io.sandstore.mount;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Phaser;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A session at one end of a pair of sockets, with the test as its kernel at the other. */
@EnabledOnOs(OS.LINUX)
@Timeout(60)
class FuseSessionTest {

  private static final int AF_UNIX = 1;
  private static final int SOCK_SEQPACKET = 5;

  private final FuseKernel kernel = FuseKernel.linux();
  private final MemorySegment message = FuseKernel.memory(32 << 10);
  private int served;
  private int asking;

  @BeforeEach
  void connect() {
    MethodHandle socketpair =
        FuseKernel.handle(
            "socketpair", FunctionDescriptor.of(JAVA_INT, JAVA_INT, JAVA_INT, JAVA_INT, ADDRESS));
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment both = arena.allocate(8, 4);
      long result =
          FuseKernel.call(
              state -> (int) socketpair.invokeExact(state, AF_UNIX, SOCK_SEQPACKET, 0, both));
      assertThat(result).isZero();
      served = both.get(JAVA_INT, 0);
      asking = both.get(JAVA_INT, 4);
    }
  }

  /** A reader that outlived its descriptor would read the next file that gets that number. */
  @AfterEach
  void close() throws InterruptedException {
    kernel.close(asking); // which ends the session
    for (Thread thread : Thread.getAllStackTraces().keySet()) {
      if (thread.getName().startsWith(FuseSession.READER_NAME)) {
        assertThat(thread.join(Duration.ofSeconds(60))).as(thread.getName()).isTrue();
      }
    }
    kernel.close(served);
  }

  private void ask(int opcode, long unique) {
    ask(opcode, unique, Fuse.IN_HEADER_BYTES);
  }

  private void ask(int opcode, long unique, int bytes) {
    message.fill((byte) 0);
    message.set(JAVA_INT, 0, bytes);
    message.set(JAVA_INT, 4, opcode);
    message.set(JAVA_LONG, 8, unique);
    assertThat(kernel.write(asking, message, bytes)).isEqualTo(bytes);
  }

  /** Reads an answer; its error. */
  private int answer() {
    assertThat(kernel.read(asking, message)).isGreaterThanOrEqualTo(Fuse.OUT_HEADER_BYTES);
    return message.get(JAVA_INT, 4);
  }

  /** Answers with nothing. */
  private static class Nothing implements FuseSession.Handler {
    @Override
    public ByteBuffer handle(FuseRequest request) throws IOException {
      return Replies.NOTHING;
    }

    @Override
    public void answered(FuseRequest request) {}

    @Override
    public void takeOver(Set<Long> unanswered) {}
  }

  @Test
  void whatFailsInAWayOfItsOwnIsNoSuccessAndKeepsNobodyWaiting() {
    new FuseSession(
            kernel,
            served,
            0,
            new Nothing() {
              @Override
              public ByteBuffer handle(FuseRequest request) {
                throw new NoClassDefFoundError("its file was replaced");
              }
            })
        .start();
    for (int i = 1; i <= 10; i++) { // more than there are readers
      ask(Fuse.FSYNC, 2 * i);
      assertThat(answer()).isEqualTo(-KernelException.EIO);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {Fuse.READ, Fuse.WRITE})
  @Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  void waitingRequestsThatReleasedTheirBuffersDoNotBlockLaterOnes(int opcode) {
    int requests = 4 * FuseSession.BUFFERS;
    Phaser allArrived = new Phaser(requests);
    Nothing handler =
        new Nothing() {
          @Override
          public ByteBuffer handle(FuseRequest request) throws IOException {
            ByteBuffer response = Replies.number(request.unique());
            if (opcode == Fuse.READ) {
              request.room(8).put(response);
              request.moveResponse(8);
              response = request.room(8);
            } else {
              request.releaseBuffer();
            }
            allArrived.arriveAndAwaitAdvance();
            return response;
          }
        };
    new FuseSession(kernel, served, 0, handler).start();
    for (long i = 1; i <= requests; i++) {
      ask(opcode, 2 * i, opcode == Fuse.READ ? Fuse.IN_HEADER_BYTES : 32 << 10);
    }
    for (int i = 0; i < requests; i++) {
      assertThat(answer()).isZero();
      assertThat(message.get(JAVA_LONG, 16)).isEqualTo(message.get(JAVA_LONG, 8));
    }
  }

  /** Blocks lock waits forever, and FSYNC until the semaphore has a permit. */
  private Nothing blocking(Semaphore started, Semaphore syncs) {
    return new Nothing() {
      @Override
      public ByteBuffer handle(FuseRequest request) {
        started.release();
        if (request.opcode() == Fuse.SETLKW) {
          new Semaphore(0).acquireUninterruptibly();
        } else if (request.opcode() == Fuse.FSYNC) {
          syncs.acquireUninterruptibly();
        }
        return Replies.NOTHING;
      }
    };
  }

  @Test
  void suspendedSessionLeavesEveryUnansweredRequestToItsSuccessor() throws Exception {
    Semaphore started = new Semaphore(0);
    Semaphore syncs = new Semaphore(0);
    FuseSession first = new FuseSession(kernel, served, 0, blocking(started, syncs));
    first.start();
    ask(Fuse.SETLKW, 2);
    ask(Fuse.FSYNC, 4);
    started.acquire(2);
    assertThat(first.suspend(Duration.ZERO)).as("while a request runs").isEmpty();

    int size = 32 << 10;
    int fitting = RequestGate.DEFERRED_BYTES_MAX / size;
    ask(Fuse.READ, 6);
    assertThat(answer()).as("the kernel still gets its pages").isZero();
    for (long i = 0; i <= fitting; i++) {
      ask(Fuse.WRITE, 100 + 2 * i, size);
    }
    assertThat(answer()).as("the write beyond the bound").isZero();
    syncs.release();
    List<byte[]> unanswered = first.suspend(Duration.ofSeconds(30)).orElseThrow();
    assertThat(answer()).isZero();
    assertThat(message.get(JAVA_LONG, 8)).isEqualTo(4);
    assertThat(unanswered).hasSize(1 + fitting);

    ask(Fuse.GETATTR, 8); // No reader is left to take it.
    FuseSession second = new FuseSession(kernel, served, 0, new Nothing());
    second.takeOver(unanswered, () -> {});
    Set<Long> answered = new HashSet<>();
    for (int i = 0; i < 2 + fitting; i++) {
      assertThat(answer()).as("no request to resend").isZero();
      answered.add(message.get(JAVA_LONG, 8));
    }
    assertThat(answered).hasSize(2 + fitting).contains(2L, 8L);
    assertThat(second.suspend(Duration.ofSeconds(30))).contains(List.of());
  }

  /** One that was about to take over had read a new request behind all that came again. */
  @Test
  void moreRequestsThanMemoriesComeAgain() throws Exception {
    Set<Long> asked = new HashSet<>();
    for (long i = 1; i <= 33; i++) {
      ask(Fuse.READ, 2 * i | Fuse.RESENT);
      asked.add(2 * i | Fuse.RESENT);
    }
    ask(Fuse.READ, 100);
    asked.add(100L);
    new FuseSession(kernel, served, 0, new Nothing()).takeOver();
    assertThat(answer()).isEqualTo(Fuse.NOTIFY_RESEND);
    Set<Long> answered = new HashSet<>();
    while (answered.size() < asked.size()) {
      assertThat(answer()).isZero();
      answered.add(message.get(JAVA_LONG, 8));
    }
    assertThat(answered).isEqualTo(asked);
  }
}
