package io.sandstore.client;

import io.sandstore.wire.Command;
import io.sandstore.wire.RetainOrphans;
import java.io.IOException;

/** Sends commands that the client's API would never produce. */
public final class RawCommands {
  private RawCommands() {}

  public static void holdBlocks(SandstoreClient client, long holder, long lowest)
      throws IOException {
    var op = RetainOrphans.newBuilder().setHolder(holder).setLowestBlock(lowest);
    client.metadata().mutate(Command.newBuilder().setRetainOrphans(op));
  }
}
