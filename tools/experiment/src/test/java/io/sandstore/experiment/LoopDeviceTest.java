package io.sandstore.experiment;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.sandstore.bench.internal.load.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LoopDeviceTest {

  @TempDir Path directory;

  private static String devices(LoopDevice loop) throws IOException {
    return Shell.HERE.run("losetup", "--associated", loop.image().toString());
  }

  @Test
  void repeatedDetachLeavesTheDeviceOfAnotherImage() throws IOException {
    assumeTrue(Files.isWritable(Path.of("/dev/loop-control")), "loop devices need root on Linux");
    LoopDevice first = new LoopDevice(Shell.HERE, directory.resolve("first image"));
    LoopDevice second = new LoopDevice(Shell.HERE, directory.resolve("second"));
    try {
      first.detach();
      assertThat(first.attach(1 << 20, LoopDevice.Mode.BUFFERED)).startsWith("/dev/loop");
      first.detach();
      String device = second.attach(1 << 20, LoopDevice.Mode.BUFFERED); // Usually the same name.
      first.detach();
      assertThat(devices(second)).startsWith(device + ":");
    } finally {
      first.detach();
      second.detach();
    }
  }
}
