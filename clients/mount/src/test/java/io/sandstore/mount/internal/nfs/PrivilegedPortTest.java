package io.sandstore.mount.internal.nfs;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PrivilegedPortTest {

  @Test
  void everyPortBelow1024MustBeReserved(@TempDir Path directory) throws IOException {
    Path setting = directory.resolve("setting");
    PrivilegedPort.requireReserved(setting);
    PrivilegedPort.requireReserved(Files.writeString(setting, "1024\n"));
    Files.writeString(setting, "1023\n");
    assertThatThrownBy(() -> PrivilegedPort.requireReserved(setting))
        .hasMessageContaining("from 1023")
        .hasMessageContaining("ip_unprivileged_port_start=1024");
  }
}
