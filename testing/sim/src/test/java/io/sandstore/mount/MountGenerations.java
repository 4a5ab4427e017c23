package io.sandstore.mount;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WriteBack;
import io.sandstore.mount.internal.files.Owners;
import java.nio.ByteBuffer;

/** Takes a mount without a kernel through the steps of a cluster replacement. */
public final class MountGenerations {
  private MountGenerations() {}

  /** Creates and closes the mount's operations for each client in turn. */
  public static void run(WriteBack.Storage writeBack, SandstoreClient... clients) throws Exception {
    var options = new FuseMount.Options("test", false, false, false, false);
    var places = new ShownPlaces(ByteBuffer.allocate(ShownPlaces.BYTES));
    var mode =
        writeBack == null ? new Durability.Synchronous() : new Durability.WrittenBack(writeBack);
    var factory = FuseMount.factory(null, -1, options, false, Owners.UNMAPPED, places, mode);
    for (int i = 0; i < clients.length; i++) {
      factory.create(clients[i], new NodeIds(i)).closeAll();
    }
  }
}
