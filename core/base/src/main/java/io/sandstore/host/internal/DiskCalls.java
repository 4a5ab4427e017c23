package io.sandstore.host.internal;

import java.lang.management.ManagementFactory;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import jdk.management.VirtualThreadSchedulerMXBean;
import org.jspecify.annotations.Nullable;

/**
 * Keeps disk calls from blocking all carriers of virtual threads. A call runs on its own thread
 * while enough carriers remain, so a read from the page cache needs no thread switch. Further calls
 * move to I/O threads. Reads have their own, and never wait behind stalled writes. Thread-safe.
 */
public final class DiskCalls {
  private static final int LAUNCHER_CARRIERS = 8;
  private static final long HEAP_BYTES_PER_READ_THREAD = 3 << 20;

  private static volatile @Nullable DiskCalls ofProcess;

  /** A call that may block in the kernel. It must not depend on the thread that runs it. */
  public interface Call<T, E extends Exception> {
    T run() throws E;
  }

  private static final class IoThread extends Thread {
    IoThread(Runnable task, String name) {
      super(task, name);
      setDaemon(true);
    }
  }

  private record Route(int carriersMax, Executor overflow) {}

  private final AtomicInteger onCarriers = new AtomicInteger();
  private final Route reads;
  private final Route writes;

  DiskCalls(int carriers, int readThreads) {
    reads = new Route(carriers * 3 / 4, threads("disk read", readThreads));
    writes = new Route(carriers / 2, threads("disk write", readThreads / 2));
  }

  /**
   * Sizes the carriers from the cores and the I/O threads from the heap. In a process that never
   * calls this, such as a client or the simulator, every call runs on its own thread.
   */
  public static synchronized void enable() {
    if (ofProcess != null) {
      return;
    }
    int cores = Runtime.getRuntime().availableProcessors();
    int carriers = Integer.getInteger("jdk.virtualThreadScheduler.parallelism", cores);
    if (carriers == LAUNCHER_CARRIERS && cores > carriers) {
      ManagementFactory.getPlatformMXBean(VirtualThreadSchedulerMXBean.class).setParallelism(cores);
      carriers = cores;
    }
    long threads = Runtime.getRuntime().maxMemory() / HEAP_BYTES_PER_READ_THREAD;
    ofProcess = new DiskCalls(carriers, Math.clamp(threads, 32, 128));
  }

  /** Returns threads for one more disk, whose calls then block at most one carrier. */
  public static DiskCalls forDisk() {
    return new DiskCalls(ofProcess == null ? Integer.MAX_VALUE / 4 : 2, 32);
  }

  /** The queue has one entry per waiting thread, so the limits on requests bound it. */
  private static Executor threads(String name, int count) {
    ThreadPoolExecutor pool =
        new ThreadPoolExecutor(
            count,
            count,
            10,
            TimeUnit.SECONDS,
            new LinkedBlockingQueue<>(),
            task -> new IoThread(task, name));
    pool.allowCoreThreadTimeOut(true);
    return pool;
  }

  /** Runs a call that only reads. */
  public static <T, E extends Exception> T read(Call<T, E> call) throws E {
    DiskCalls calls = ofProcess;
    return calls == null ? call.run() : calls.runRead(call);
  }

  /** Runs a call that changes or syncs a file or directory. */
  public static <T, E extends Exception> T write(Call<T, E> call) throws E {
    DiskCalls calls = ofProcess;
    return calls == null ? call.run() : calls.runWrite(call);
  }

  public static boolean isIoThread() {
    return Thread.currentThread() instanceof IoThread;
  }

  public <T, E extends Exception> T runRead(Call<T, E> call) throws E {
    return run(reads, call);
  }

  public <T, E extends Exception> T runWrite(Call<T, E> call) throws E {
    return run(writes, call);
  }

  private <T, E extends Exception> T run(Route route, Call<T, E> call) throws E {
    if (!Thread.currentThread().isVirtual()) {
      return call.run();
    }
    try {
      if (onCarriers.incrementAndGet() <= route.carriersMax) {
        return call.run();
      }
    } finally {
      onCarriers.decrementAndGet();
    }
    return runOn(route.overflow, call);
  }

  /** Ignores interrupts, because the call uses the caller's buffers until it returns. */
  @SuppressWarnings("unchecked") // The call throws only E and unchecked exceptions.
  private static <T, E extends Exception> T runOn(Executor threads, Call<T, E> call) throws E {
    CompletableFuture<T> result = new CompletableFuture<>();
    threads.execute(
        () -> {
          try {
            result.complete(call.run());
          } catch (Exception | Error e) {
            result.completeExceptionally(e);
          }
        });
    if (result.handle((_, failure) -> failure == null).join()) {
      return result.resultNow();
    }
    if (result.exceptionNow() instanceof Error error) {
      throw error;
    }
    throw (E) result.exceptionNow();
  }
}
