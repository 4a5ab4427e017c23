package io.sandstore.client.internal;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.transport.ClusterLevel;
import java.io.IOException;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;

/** Tells the project's other modules what a client's cluster supports. */
public final class ClusterFeatures {

  /** A public accessor would become part of the client's API. */
  private static final VarHandle LEVEL;

  static {
    try {
      LEVEL =
          MethodHandles.privateLookupIn(SandstoreClient.class, MethodHandles.lookup())
              .findVarHandle(SandstoreClient.class, "level", ClusterLevel.class);
    } catch (ReflectiveOperationException e) {
      throw new LinkageError("cannot access the client's feature level", e);
    }
  }

  private ClusterFeatures() {}

  /** Returns whether batch writes work, and publishing 1 MiB. See {@link ClusterLevel#includes}. */
  public static boolean hasBatches(SandstoreClient client) throws IOException {
    return ((ClusterLevel) LEVEL.get(client)).includes(ClusterLevel.RELEASE_0_3);
  }
}
