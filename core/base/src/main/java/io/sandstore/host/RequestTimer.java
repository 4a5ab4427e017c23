package io.sandstore.host;

import java.util.concurrent.atomic.AtomicLongArray;

/**
 * Divides the time of one request in a node into stages. The code that waits charges the wait to
 * {@link #current()}, and the rest is {@link Stage#QUEUE}. Times are nanoseconds. Any thread may
 * charge; the other methods belong to the request's thread.
 */
public final class RequestTimer {

  private static final ScopedValue<RequestTimer> CURRENT = ScopedValue.newInstance();
  private static final int STAGES = Stage.values().length;

  /** Absorbs the charges of background work. */
  private static final RequestTimer NONE = new RequestTimer(0);

  private final long arrival;
  private final AtomicLongArray charged = new AtomicLongArray(STAGES);
  private String operation = "";
  private boolean fromClient;

  public RequestTimer(long arrival) {
    this.arrival = arrival;
  }

  /** Returns the timer of this thread's request, or one that is never reported. */
  public static RequestTimer current() {
    return CURRENT.orElse(NONE);
  }

  /** Handles the request and sends its response, and then reports it if it was {@link #handled}. */
  public void run(Runnable request, Telemetry telemetry) {
    ScopedValue.where(CURRENT, this).run(request);
    if (!operation.isEmpty()) {
      telemetry.staged(operation, fromClient, this);
    }
  }

  public void charge(Stage stage, long nanos) {
    if (this != NONE && nanos > 0) {
      charged.addAndGet(stage.ordinal(), nanos);
    }
  }

  /**
   * Marks the request as a client's, whose response is ready to be sent.
   *
   * @param fromClient false if another node forwarded it
   */
  public void handled(String operation, boolean fromClient, long now) {
    if (this == NONE) {
      return;
    }
    this.operation = operation;
    this.fromClient = fromClient;
    long rest = now - arrival;
    for (int i = 0; i < STAGES; i++) {
      rest -= charged.get(i);
    }
    charge(Stage.QUEUE, rest);
  }

  public long nanos(Stage stage) {
    return charged.get(stage.ordinal());
  }
}
