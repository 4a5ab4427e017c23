package io.sandstore.mount;

import io.sandstore.client.SandstoreClient;
import java.lang.reflect.Method;
import java.nio.ByteBuffer;
import java.util.function.BiFunction;

/** Takes a mount without a kernel through the steps of a cluster replacement. */
public final class MountGenerations {
  private MountGenerations() {}

  /** Creates and closes the mount's operations for each client in turn. */
  @SuppressWarnings("unchecked")
  public static void run(ByteBuffer writeBackMemory, SandstoreClient... clients) throws Exception {
    Method method =
        FuseMount.class.getDeclaredMethod(
            "factory",
            FuseKernel.class,
            int.class,
            FuseMount.Options.class,
            boolean.class,
            ShownPlaces.class,
            ByteBuffer.class);
    method.setAccessible(true);
    var options = new FuseMount.Options("test", false, false, false);
    var factory =
        (BiFunction<SandstoreClient, NodeIds, Operations>)
            method.invoke(
                null,
                null,
                -1,
                options,
                false,
                new ShownPlaces(ByteBuffer.allocate(ShownPlaces.BYTES)),
                writeBackMemory);
    for (int i = 0; i < clients.length; i++) {
      factory.apply(clients[i], new NodeIds(i)).closeAll();
    }
  }
}
