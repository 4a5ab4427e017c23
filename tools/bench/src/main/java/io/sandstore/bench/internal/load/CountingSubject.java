package io.sandstore.bench.internal.load;

import io.sandstore.bench.Bench;
import java.io.IOException;
import java.util.concurrent.atomic.LongAdder;

/** Counts all that is done, so that what the disk and the nodes did meanwhile can be divided. */
final class CountingSubject implements Bench.Subject {

  private final Bench.Subject subject;
  private final StageMeter meter;
  private final LongAdder operations = new LongAdder();
  private final LongAdder bytes = new LongAdder();

  CountingSubject(Bench.Subject subject, StageMeter meter) {
    this.subject = subject;
    this.meter = meter;
  }

  @Override
  public void prepare(Bench.Phase phase) throws IOException {
    subject.prepare(phase);
  }

  @Override
  public Bench.Operation operation(Bench.Phase phase) throws IOException {
    Bench.Operation operation = subject.operation(phase);
    return () -> {
      long moved = meter.time(operation);
      operations.increment();
      bytes.add(moved);
      return moved;
    };
  }

  long operations() {
    return operations.sum();
  }

  long bytes() {
    return bytes.sum();
  }

  @Override
  public void close() throws IOException {
    subject.close();
  }
}
