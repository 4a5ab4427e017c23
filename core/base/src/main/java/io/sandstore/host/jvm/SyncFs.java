package io.sandstore.host.jvm;

import io.sandstore.host.internal.Platform;
import java.io.IOException;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.nio.file.Path;
import java.util.Optional;

/**
 * syncfs(2): one call makes every small block since the last snapshot durable, where a force per
 * file would take one journal commit each. Since Linux 5.8 it also reports write-back errors.
 */
final class SyncFs {

  private static final Optional<MethodHandle> SYNCFS =
      Native.handle("syncfs", FunctionDescriptor.of(ValueLayout.JAVA_INT, ValueLayout.JAVA_INT));

  private SyncFs() {}

  static boolean available() {
    return Platform.usesLinuxInterfaces() && SYNCFS.isPresent() && Native.canOpen();
  }

  static void sync(Path directory) throws IOException {
    MethodHandle sync = SYNCFS.orElseThrow();
    if (Native.open(directory, Native.O_RDONLY, d -> (int) sync.invokeExact(d)) != 0) {
      throw new IOException("syncfs failed on " + directory);
    }
  }
}
