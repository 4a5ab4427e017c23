package io.sandstore.sim.mount;

import static io.sandstore.sim.SimulatedNfs.assertStatus;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.Identity;
import io.sandstore.mount.internal.files.MountRoot;
import io.sandstore.sim.SimulatedNfs;
import io.sandstore.testkit.NfsClient;
import io.sandstore.testkit.NfsClient.Handle;
import org.junit.jupiter.api.Test;

/** The NFS server with one directory of a cluster. */
class NfsRootTest {

  @Test
  void serverFollowsItsDirectoryAndDotDotNeverLeavesIt() throws Exception {
    SimulatedNfs.unmounted(
        nfs -> {
          nfs.admin.mkdirs("/home/ann/a/b");
          nfs.mountDirectory("/home/ann");
          Handle first = nfs.client.lookup(nfs.root, "a");
          Handle second = nfs.client.lookup(first, "b");
          assertThat(nfs.client.lookup(nfs.root, "..")).isEqualTo(nfs.root);

          nfs.admin.rename("/home/ann", "/moved");
          nfs.admin.mkdirs("/home/ann/impostor");
          nfs.restart();
          assertThat(nfs.client.lookup(first, "..")).isEqualTo(nfs.root);
          assertThat(nfs.client.list(nfs.root, 0, 4096, false).entries())
              .map(NfsClient.Entry::name)
              .containsExactly(".", "..", "a");

          nfs.admin.rename("/moved/a/b", "/home/b");
          assertStatus(SimulatedNfs.STALE, () -> nfs.client.lookup(second, ".."));
        });
  }

  @Test
  void sidecarOfTheMountedDirectoryIsHiddenInsideIt() throws Exception {
    SimulatedNfs.unmounted(
        nfs -> {
          nfs.admin.mkdirs("/volume");
          nfs.restartWith(SimulatedNfs.MACOS);
          nfs.mountDirectory("/volume");
          nfs.client.store(nfs.client.create(nfs.root, "._.", 0644), 0, new byte[] {1, 2});
          assertThat(nfs.client.read(nfs.client.lookup(nfs.root, "._."), 0, 9))
              .containsExactly(1, 2);
          assertThat(nfs.admin.readdir("/volume")).isEmpty();
        });
  }

  @Test
  void directoryThatTheUserMayNotEnterIsRejected() throws Exception {
    SimulatedNfs.unmounted(
        nfs -> {
          nfs.admin.mkdir("/private", 0700);
          assertThatThrownBy(() -> MountRoot.find(nfs.admin.as(Identity.of(7, 7)), "/private"))
              .hasMessageContaining("cannot mount /private: you may not enter it");
        });
  }
}
