package io.sandstore.client.internal.tree;

import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.host.internal.IoCall;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Command;
import io.sandstore.wire.ContinueClone;
import java.io.IOException;

/** Drives the copy of a tree that takes many commands (decision 73). */
public final class SteppedCopy {
  private SteppedCopy() {}

  /** Completes a copy that has been started, and then runs the command that uses it. */
  public static <T> T complete(MetadataClient metadata, long root, IoCall<T> last)
      throws IOException {
    ContinueClone step = ContinueClone.newBuilder().setRoot(root).build();
    try {
      boolean more = true;
      while (more) {
        more = proceed(metadata, step.toBuilder());
      }
      return last.run();
    } catch (PosixException e) {
      try {
        proceed(metadata, step.toBuilder().setAbandon(true));
      } catch (IOException _) {
        // The cluster has abandoned it already, or does so after the orphan grace period.
      }
      throw e;
    }
  }

  /** Returns true if more remains to be copied. */
  public static boolean proceed(MetadataClient metadata, ContinueClone.Builder step)
      throws IOException {
    return metadata.mutate(Command.newBuilder().setContinueClone(step)).getValue() != 0;
  }
}
