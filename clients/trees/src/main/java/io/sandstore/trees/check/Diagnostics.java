package io.sandstore.trees.check;

import static io.sandstore.client.internal.metadata.MetadataClient.location;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Extent;
import io.sandstore.wire.GetGrants;
import io.sandstore.wire.Query;
import io.sandstore.wire.UserGrant;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/** Checks a running cluster, and shows how its files are stored. Thread-safe. */
public final class Diagnostics {
  /** The most damaged files that a report can list. */
  public static final int FILES_MAX = 100_000;

  /**
   * The scope of a check.
   *
   * @param path the file or tree whose data is checked; {@code /} also covers all snapshots
   * @param metadata also check the metadata, always that of the whole cluster
   * @param read verify every byte of every replica, and not only that the replicas exist
   * @param filesMax how many damaged files to list, from 1 to {@link #FILES_MAX}
   */
  public record Options(String path, boolean metadata, boolean read, int filesMax) {
    /** Checks everything, and lists up to 1,000 files. */
    public static final Options EVERYTHING = new Options("/", true, true, 1000);

    public Options {
      if (filesMax < 1 || filesMax > FILES_MAX) {
        throw new IllegalArgumentException(
            "cannot list %d damaged files: the limit must be from 1 to %d"
                .formatted(filesMax, FILES_MAX));
      }
    }
  }

  /** Tests files, and reads each block only once. Not thread-safe. */
  public interface Verifier {
    /** Returns true if a regular file exists, and each of its blocks has an intact replica. */
    boolean isIntact(String path) throws IOException;
  }

  private final SandstoreClient client;
  private final MetadataClient metadata;

  public Diagnostics(SandstoreClient client) {
    this.client = client;
    this.metadata = client.parts().metadata();
  }

  /**
   * Checks the cluster while it serves other clients. Changes no file, but nodes repair the bad
   * replicas that it finds.
   *
   * @throws PosixException EACCES unless the caller is an admin; EOPNOTSUPP if the primary runs a
   *     release before 0.4.0
   */
  public CheckReport check(Options options, CheckReport.Progress progress) throws IOException {
    return newCheck(options.read, options.filesMax).run(options.path, options.metadata, progress);
  }

  /** Returns a verifier, whose calls need the admin role. */
  public Verifier verifier() {
    return newCheck(true, 1)::isIntact;
  }

  private ClusterCheck newCheck(boolean read, int filesMax) {
    return new ClusterCheck(client.parts(), read, filesMax);
  }

  /**
   * Passes a file's extents to a visitor in order, until that returns false.
   *
   * @throws PosixException EACCES unless the caller may read the file
   */
  public void extents(String path, Predicate<Extent> visitor) throws IOException {
    client.access(path, SandstoreClient.READ);
    new FileExtents(metadata, (_, extent) -> visitor.test(extent))
        .ofFile(client.stat(path).inode(), 0);
  }

  /** Returns the grant through which each user reaches a path. A user gets only its own. */
  public List<UserGrant> grants(String path) throws IOException {
    List<UserGrant> all = new ArrayList<>();
    GetGrants.Builder op = GetGrants.newBuilder().setLocation(location(path));
    while (true) {
      Answer page = metadata.query(Query.newBuilder().setGetGrants(op));
      all.addAll(page.getGrantsList());
      if (!page.getMore()) {
        return all;
      }
      op.setAfter(all.getLast().getUser());
    }
  }
}
