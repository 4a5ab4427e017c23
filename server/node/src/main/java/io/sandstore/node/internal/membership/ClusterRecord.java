package io.sandstore.node.internal.membership;

import io.sandstore.replication.Views;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.Map;
import java.util.Optional;

/**
 * The one cluster that was founded, as {@link Views} remember it: a second one beside it would hide
 * that the first is lost.
 *
 * @param founder identity of the node that founded it, in hexadecimal digits
 * @param profile its id
 */
public record ClusterRecord(String cluster, String founder, String profile, int nodes) {

  /** Name of the record. */
  public static final String VIEW = "cluster";

  /** What the record says. */
  static ClusterRecord of(Views.View view) {
    Map<String, String> fields = view.fields();
    return new ClusterRecord(
        fields.getOrDefault("cluster", ""),
        fields.getOrDefault("founder", ""),
        fields.getOrDefault("profile", ""),
        0);
  }

  private Map<String, String> fields() {
    return Map.of("cluster", cluster, "founder", founder, "profile", profile, "nodes", "" + nodes);
  }

  /** An earlier release noted the profile's name alone. */
  private boolean isOf(String id) {
    return id.equals(profile) || id.startsWith(profile + "@");
  }

  /** Notes this one unless another is noted; which one is. */
  public ClusterRecord noteIn(Views views) throws IOException {
    return of(views.compareAndSet(VIEW, 0, fields()));
  }

  /**
   * Asks for the right to found this cluster, which is given once.
   *
   * @return the id to found it under: this one's, or what this founder asked for before a crash
   * @throws PosixException MISMATCH if somebody else founded one, or one of another profile
   * @throws IOException if it cannot be known now
   */
  public String claim(Views views) throws IOException {
    ClusterRecord founded = noteIn(views);
    requireSameProfile(founded, views);
    if (!founded.founder.equals(founder)) {
      throw new PosixException(
          Errno.MISMATCH,
          remembers(founded, views)
              + ", but no reachable node has its data. If the data is really lost, remove"
              + " that record (or run 'make k8s-destroy') to bootstrap a new cluster");
    }
    return founded.cluster;
  }

  private static String remembers(ClusterRecord founded, Views views) {
    return views.place(VIEW) + " records cluster " + founded.cluster;
  }

  private void requireSameProfile(ClusterRecord founded, Views views) throws PosixException {
    if (!founded.isOf(profile)) {
      throw new PosixException(
          Errno.MISMATCH,
          ("%s with profile %s, but this node runs profile %s: if its data is really lost,"
                  + " remove that record (or run 'make k8s-destroy')")
              .formatted(remembers(founded, views), founded.profile, profile));
    }
  }

  /**
   * The cluster that is remembered and is of this one's profile.
   *
   * @throws PosixException MISMATCH if it is of another profile
   * @throws IOException if it cannot be known now
   */
  Optional<String> before(Views views) throws IOException {
    Views.View noted = views.read(VIEW);
    if (noted.version() == 0) {
      return Optional.empty();
    }
    ClusterRecord founded = of(noted);
    requireSameProfile(founded, views);
    return Optional.of(founded.cluster);
  }

  /**
   * Notes this one in the place of whichever was before, which ended.
   *
   * @throws IOException if it is not known whether it is noted
   */
  void follow(Views views) throws IOException {
    Views.View before = views.read(VIEW);
    if (!of(views.compareAndSet(VIEW, before.version(), fields())).cluster.equals(cluster)) {
      throw new IOException(views.place(VIEW) + " was changed concurrently");
    }
  }
}
