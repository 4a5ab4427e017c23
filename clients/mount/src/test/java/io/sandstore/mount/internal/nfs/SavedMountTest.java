package io.sandstore.mount.internal.nfs;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import org.junit.jupiter.api.Test;

class SavedMountTest {

  @Test
  void successorGetsThePortAndTheSecret() {
    ByteBuffer memory = ByteBuffer.allocate(64);
    assertThat(SavedMount.readFrom(memory)).isEmpty();
    MountSecret secret = MountSecret.random();
    new SavedMount(4711, secret).writeTo(memory);

    SavedMount saved = SavedMount.readFrom(memory).orElseThrow();
    assertThat(saved.port()).isEqualTo(4711);
    assertThat(saved.secret().key()).isEqualTo(secret.key());
    assertThat(saved.secret().exportPath()).isEqualTo(secret.exportPath());
  }

  @Test
  void mountWithoutAPortIsSaved() {
    ByteBuffer memory = ByteBuffer.allocate(64);
    new SavedMount(0, MountSecret.random()).writeTo(memory);
    assertThat(SavedMount.readFrom(memory).orElseThrow().port()).isZero();
  }
}
