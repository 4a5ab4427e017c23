package io.sandstore.fuzz;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import java.lang.management.ManagementFactory;
import java.time.Duration;

/** Checks that a parser accepts an input or throws its documented error, at a bounded cost. */
public final class Bounds {

  static final ThreadMXBean THREADS = (ThreadMXBean) ManagementFactory.getThreadMXBean();

  /** Includes what the assertions and Jazzer's hooks allocate. */
  private static final long ALLOCATED_MAX = 64 << 20;

  private static final Duration CPU_TIME_MAX = Duration.ofSeconds(2);

  /** Parses an input and checks the result. It must be repeatable. */
  public interface Parser {
    void parse(byte[] input) throws Exception;
  }

  private Bounds() {}

  /**
   * Runs a parser on the calling thread.
   *
   * @param documented the exact class of the one exception that it may throw
   */
  public static void check(Parser parser, byte[] input, Class<? extends Exception> documented)
      throws Exception {
    // The first run may have paid for loading and instrumenting classes.
    if (!isCheap(parser, input, documented)) {
      assertThat(isCheap(parser, input, documented))
          .as("at most %d bytes and %s of CPU time", ALLOCATED_MAX, CPU_TIME_MAX)
          .isTrue();
    }
  }

  private static boolean isCheap(Parser parser, byte[] input, Class<? extends Exception> documented)
      throws Exception {
    long bytes = THREADS.getCurrentThreadAllocatedBytes();
    long nanos = THREADS.getCurrentThreadCpuTime();
    try {
      parser.parse(input);
    } catch (Exception e) {
      if (e.getClass() != documented) {
        throw e;
      }
    }
    return THREADS.getCurrentThreadAllocatedBytes() - bytes <= ALLOCATED_MAX
        && THREADS.getCurrentThreadCpuTime() - nanos <= CPU_TIME_MAX.toNanos();
  }
}
