package io.sandstore.replication;

import java.io.IOException;
import java.util.List;
import java.util.function.Predicate;

/**
 * What came of the attempt to let a cluster begin whose log is in memory only: it may take the
 * place of one that ended with its processes, and must not take that of one that goes on.
 *
 * @param generation counts the clusters that there were, this one included; 0: it did not begin
 * @param left names of members of the one before that may still have what it knew
 */
public record Succession(long generation, List<String> left) {

  public Succession {
    left = List.copyOf(left);
  }

  /** Tells whose processes are others than those that ever were members. */
  @FunctionalInterface
  public interface Ended {

    /** By a look around that begins with this call: what was true before it may not be so now. */
    Predicate<String> ask() throws IOException, InterruptedException;
  }
}
