package io.sandstore.raft;

import io.sandstore.host.Clock;
import io.sandstore.replication.StateMachine;
import io.sandstore.wire.Batch;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Outcome;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.time.Duration;
import java.util.List;

/** Counts the entries that it was given. What it does takes time, in which others run. */
class SlowMachine implements StateMachine {

  private static final int PARTS = 100;

  private final Clock clock;
  private final Duration applying;
  private final Duration writing;
  private long entries;

  SlowMachine(Clock clock, Duration applying, Duration writing) {
    this.clock = clock;
    this.applying = applying;
    this.writing = writing;
  }

  private void take(Duration time) {
    try {
      clock.sleep(time);
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }

  @Override
  public List<Outcome> apply(long index, Batch batch) {
    entries++;
    take(applying);
    return batch.getCommandsList().stream().map(c -> Outcome.getDefaultInstance()).toList();
  }

  @Override
  public void configure(Configuration configuration) {}

  @Override
  public void restore(InputStream snapshot) throws IOException {
    entries = new DataInputStream(snapshot).readLong();
  }

  @Override
  public void force() {}

  /** A snapshot begins or ends to be written. */
  void writes(boolean begins) {}

  @Override
  public Frozen freeze() {
    long frozen = entries;
    return new Frozen() {
      @Override
      public void writeTo(OutputStream out) throws IOException {
        writes(true);
        for (int part = 0; part < PARTS; part++) {
          take(writing.dividedBy(PARTS));
          new DataOutputStream(out).writeLong(frozen);
        }
        writes(false);
      }

      @Override
      public void close() {}
    };
  }
}
