package io.sandstore.trees;

import io.sandstore.client.internal.metadata.ClientParts;
import io.sandstore.wire.Answer;
import io.sandstore.wire.ListSnapshots;
import io.sandstore.wire.ListedCopy;
import io.sandstore.wire.Location;
import io.sandstore.wire.Query;
import java.io.IOException;
import java.util.function.Consumer;

/** Lists the snapshots and clones in a tree without walking it. */
public final class SubtreeCopies {
  private SubtreeCopies() {}

  /** For root (EPERM). */
  public static void forEach(ClientParts client, Location top, Consumer<ListedCopy> receiver)
      throws IOException {
    var op = ListSnapshots.newBuilder().setDirectory(top).setSubtreeAfter(0);
    Answer page;
    do {
      page = client.metadata().query(Query.newBuilder().setListSnapshots(op));
      for (ListedCopy copy : page.getCopiesList()) {
        receiver.accept(copy);
        op.setSubtreeAfter(copy.getRoot());
      }
    } while (page.getMore());
  }
}
