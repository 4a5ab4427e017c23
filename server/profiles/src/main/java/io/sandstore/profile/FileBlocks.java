package io.sandstore.profile;

import io.sandstore.block.ReplicatedBlocks;
import io.sandstore.replication.BlockPlane;
import io.sandstore.replication.Settings;
import io.sandstore.replication.Site;
import java.io.IOException;
import java.util.List;
import java.util.Set;

/** {@code blocks = files}: each block a file on the disk of each of its holders. */
class FileBlocks implements BlockKind {

  @Override
  public String name() {
    return "files";
  }

  @Override
  public String form() {
    return "blocks in files of their own, three copies by members' slots";
  }

  @Override
  public String promise() {
    return "data acknowledged by fsync or close is fsynced with checksums"
        + " on three members normally, and on at least two: it survives"
        + " the loss of any one disk, and of another after re-replication;"
        + " a corrupt copy is repaired from another replica";
  }

  @Override
  public boolean survivesRestart() {
    return true;
  }

  @Override
  public Set<Parts.Copies> copies() {
    return Set.of(Parts.Copies.STAR);
  }

  @Override
  public List<Settings.Key> keys() {
    return ReplicatedBlocks.KEYS;
  }

  @Override
  public void check(Settings settings) {
    // Each of them is in order with any other.
  }

  @Override
  public BlockPlane blocks(Site site, Parts.Copies copies) throws IOException {
    return new ReplicatedBlocks(site);
  }
}
