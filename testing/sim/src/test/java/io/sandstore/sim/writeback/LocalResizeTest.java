package io.sandstore.sim.writeback;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.DeferredCreates;
import io.sandstore.client.FileStat;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandFile;
import io.sandstore.sim.WriteBackFixture;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Truncations, allocations and holes of files whose changes complete locally. */
class LocalResizeTest extends WriteBackFixture {

  private boolean onlyNewFiles;

  @Override
  protected void enable() throws IOException {
    if (onlyNewFiles) {
      DeferredCreates.enable(client, storage.memory(), warnings::add);
    } else {
      super.enable();
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void preallocatedFilesShareCommits(boolean underQuota) throws Exception {
    run(
        () -> {
          if (underQuota) {
            new Quotas(other).setForDirectory("/d", 1 << 30, 0);
            sleep(3);
          }
          for (int i = 0; i < 100; i++) {
            try (SandFile file = mount.create("file" + i, 0644)) {
              file.truncate(9000);
              file.allocate(0, 10_000, false);
              assertThat(file.read(ByteBuffer.allocate(4096), 0)).isEqualTo(4096);
              file.write(ByteBuffer.allocate(100), 5000);
              file.truncate(8000);
            }
          }
          sync();
          assertThat(commands).isLessThanOrEqualTo(6);
          assertThat(other.stat("/d/file99").size()).isEqualTo(8000);
        });
  }

  @Test
  void handleFailsIfItsTruncationIsLost() throws Exception {
    run(
        () -> {
          SandFile file = mount.create("file", 0644);
          file.fsync();
          file.truncate(100);
          overtake(() -> overwrite("/d/file", "theirs"));
          assertFails(() -> file.write(ByteBuffer.allocate(1), 0), Errno.EIO);
          assertThat(text("/d/file")).isEqualTo("theirs");
        });
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void randomCallsOnNewFilesGiveTheResultsOfAModel(boolean onlyNewFiles) throws Exception {
    this.onlyNewFiles = onlyNewFiles;
    run(
        () -> {
          for (int seed = 0; seed < 300; seed++) {
            exercise("file" + seed, new Random(seed));
          }
          assertThat(warnings).isEmpty();
          assertThat(steps).isGreaterThan(500);
        });
  }

  private void exercise(String name, Random random) throws Exception {
    byte[] model = new byte[0];
    SandFile file = mount.create(name, 0644);
    for (int left = random.nextInt(10); left > 0; left--) {
      int at = random.nextInt(3) == 0 ? model.length : random.nextInt(20_000);
      int length = 1 + random.nextInt(random.nextInt(8) == 0 ? 100_000 : 3000);
      switch (random.nextInt(8)) {
        case 0, 1, 2 -> {
          byte[] data = new byte[length];
          Arrays.fill(data, (byte) left);
          file.write(ByteBuffer.wrap(data), at);
          model = Arrays.copyOf(model, Math.max(model.length, at + length));
          System.arraycopy(data, 0, model, at, length);
        }
        case 3 -> {
          file.truncate(at);
          model = Arrays.copyOf(model, at);
        }
        case 4 -> {
          boolean keepSize = random.nextBoolean();
          file.allocate(at, length, keepSize);
          model = Arrays.copyOf(model, Math.max(model.length, keepSize ? 0 : at + length));
        }
        case 5 -> file.setattr(AttributeChange.NONE.withMode(0600 | random.nextInt(0100)));
        case 6 -> host.clock().sleep(Duration.ofMillis(random.nextInt(150)));
        default -> {
          ByteBuffer read = ByteBuffer.allocate(model.length);
          file.read(read, 0);
          assertThat(read.array()).as(name).isEqualTo(model);
        }
      }
    }
    FileStat shown = file.stat();
    file.fsync();
    file.close();
    assertThat(shown.size()).as(name).isEqualTo(model.length);
    assertThat(mount.stat(name)).as(name).isEqualTo(shown);
    assertThat(mount.read(name).getBytes(UTF_8)).as(name).isEqualTo(model);
    if (random.nextInt(30) == 0) {
      assertThat(other.readAll("/d/" + name)).as(name).isEqualTo(model);
      sleep(3); // The lease is granted again.
    }
  }
}
