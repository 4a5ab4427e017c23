package io.sandstore.trees.check;

import io.sandstore.client.SandstoreClient;
import io.sandstore.wire.GetHeldSpace;
import io.sandstore.wire.HeldSpace;
import io.sandstore.wire.Query;
import io.sandstore.wire.SpaceHolder;
import java.io.IOException;
import java.util.List;

/** Reports what holds disk or heap besides live files, for {@code df} and the console. */
public final class SpaceReport {
  private static final int RANKED = 10;

  /** A snapshot, a clone, or the total of a kind. The fields are those of {@link SpaceHolder}. */
  public record Holder(
      String kind,
      String path,
      String command,
      long heldBytes,
      long freedBytes,
      long metadataBytes,
      boolean complete) {}

  private SpaceReport() {}

  /** Returns the holders that the caller may see. */
  public static List<Holder> holders(SandstoreClient client) throws IOException {
    var op = GetHeldSpace.newBuilder().setRanked(RANKED).setMeasure(true);
    HeldSpace space =
        client.parts().metadata().query(Query.newBuilder().setGetHeldSpace(op)).getHeldSpace();
    return space.getHoldersList().stream().map(SpaceReport::describe).toList();
  }

  private static Holder describe(SpaceHolder holder) {
    return new Holder(
        holder.getKind(),
        holder.getPath(),
        holder.getCommand(),
        holder.getHeldBytes(),
        holder.getFreedBytes(),
        holder.getMetadataBytes(),
        holder.getComplete());
  }
}
