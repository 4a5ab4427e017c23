package io.sandstore.client.internal.writeback;

import io.sandstore.client.internal.commit.CompoundPacker;
import io.sandstore.client.internal.commit.CompoundPacker.Item;
import io.sandstore.wire.Compound;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Write;
import java.util.ArrayList;
import java.util.List;

/**
 * A batch in which each run of adjacent writes to a file is one step, and so one extent.
 *
 * <p>The cluster recognizes a repeated step by its number, and a joined step has only the last
 * one's. A batch may therefore be joined only when it is first sent. If that command arrives after
 * a retry, its precondition fails. Appends ignore their precondition, so they are never joined.
 */
final class JoinedWrites {
  final List<Item> steps = new ArrayList<>();

  /** The index in the batch of each step's first change, followed by the batch's size. */
  private final List<Integer> starts = new ArrayList<>();

  JoinedWrites(List<Item> batch, boolean mayJoin) {
    for (int start = 0, end; start < batch.size(); start = end) {
      end = start + 1;
      while (mayJoin
          && end < batch.size()
          && continues(batch.get(end - 1).step(), batch.get(end).step())) {
        end++;
      }
      starts.add(start);
      steps.add(end == start + 1 ? batch.get(start) : join(batch.subList(start, end)));
    }
    starts.add(batch.size());
  }

  /** Returns true if a write starts where another ends, and expects what that one leaves. */
  private static boolean continues(Compound.Step first, Compound.Step next) {
    Write write = first.getWrite();
    long end = write.getInlineOffset() + write.getInlineData().size();
    Compound.Precondition before = first.getPrecondition();
    return isPositioned(write)
        && isPositioned(next.getWrite())
        && next.getWrite().getInode() == write.getInode()
        && next.getWrite().getInlineOffset() == end
        && next.getPrecondition().getSize() == Math.max(before.getSize(), end)
        && next.getPrecondition().getOverwrites() == before.getOverwrites() + overwrites(first)
        && next.getFence().equals(first.getFence());
  }

  private static boolean isPositioned(Write write) {
    return !write.getAppend() && !write.getInlineData().isEmpty();
  }

  private static int overwrites(Compound.Step step) {
    return step.getWrite().getInlineOffset() < step.getPrecondition().getSize() ? 1 : 0;
  }

  private static Item join(List<Item> run) {
    Compound.Step last = run.getLast().step();
    Compound.Step.Builder joined =
        run.getFirst().step().toBuilder()
            .setNumber(last.getNumber())
            .setTimeMs(last.getTimeMs())
            .setJoinedOverwrites(
                run.stream().skip(1).mapToInt(item -> overwrites(item.step())).sum());
    joined.getWriteBuilder().setInlineData(CompoundPacker.data(run));
    return new Item(run.getFirst().caller(), joined.build());
  }

  /**
   * Converts a count of applied steps to one of changes. A joined step's rejection is dropped,
   * because its first writes may succeed in a smaller batch.
   */
  Outcome inChanges(Outcome outcome) {
    int applied = (int) outcome.getValue();
    Outcome.Builder converted = outcome.toBuilder().setValue(starts.get(applied));
    if (outcome.hasStepFault() && starts.get(applied + 1) - starts.get(applied) > 1) {
      converted.clearStepFault();
    }
    return converted.build();
  }
}
