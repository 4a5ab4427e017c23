package io.sandstore.block;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * Has blocks that come while others are written wait, and go together then: one of those who bring
 * them writes for all, and so no thread but theirs is woken. Thread-safe.
 */
final class PutQueue {

  /** What is more than this is left to the next round, so that none takes long. */
  private static final int ROUND_BYTES = 16 << 20;

  /** Who waits is told true if it is his turn to write, false if his block was written. */
  private record Waiting(Put put, CompletableFuture<Boolean> turn) {}

  private final Consumer<List<Put>> writer;
  private final ArrayDeque<Waiting> waiting = new ArrayDeque<>();
  private boolean writing;

  /**
   * @param writer tells each put what became of it
   */
  PutQueue(Consumer<List<Put>> writer) {
    this.writer = writer;
  }

  /** Returns when the block was written, or could not be. */
  void write(Put put) {
    Waiting mine = new Waiting(put, new CompletableFuture<>());
    boolean first;
    synchronized (waiting) {
      waiting.addLast(mine);
      first = !writing;
      writing = true;
    }
    if (first || mine.turn.join()) {
      writeRound();
    }
  }

  private void writeRound() {
    List<Waiting> round = round();
    try {
      writer.accept(round.stream().map(Waiting::put).toList());
    } finally {
      handOver();
      round.forEach(done -> done.turn.complete(false));
    }
  }

  /** Those that wait longest; the first of them writes. */
  private List<Waiting> round() {
    synchronized (waiting) {
      List<Waiting> round = new ArrayList<>();
      long bytes = 0;
      while (!waiting.isEmpty() && bytes < ROUND_BYTES) {
        round.add(waiting.removeFirst());
        bytes += round.getLast().put.length;
      }
      return round;
    }
  }

  private void handOver() {
    Waiting next;
    synchronized (waiting) {
      next = waiting.peekFirst();
      writing = next != null;
    }
    if (next != null) {
      next.turn.complete(true);
    }
  }
}
