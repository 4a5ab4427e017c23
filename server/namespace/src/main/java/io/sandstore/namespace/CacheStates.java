package io.sandstore.namespace;

import io.sandstore.wire.InodeState;
import io.sandstore.wire.NameState;
import java.util.List;

/**
 * Inodes and names as a client may cache them, all from one moment.
 *
 * @param names each has its directory among the inodes
 */
public record CacheStates(List<InodeState> inodes, List<NameState> names) {

  public static final CacheStates NONE = new CacheStates(List.of(), List.of());
}
