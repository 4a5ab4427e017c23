package io.sandstore.client.internal.io;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class UploadWindowTest {

  @ParameterizedTest
  @CsvSource({"16, 48, 16, 4", "16, 12, 11, 4", "16, 1, 4, 4", "1, 48, 1, 1"})
  void growsWithQuickUploadsAndShrinksWithSlowOnes(int configured, int buffers, int max, int min) {
    UploadWindow window = new UploadWindow(configured, buffers);
    assertThat(after(window, 60)).isEqualTo(max);
    assertThat(after(window, 1000)).isEqualTo(min);
  }

  @ParameterizedTest
  @CsvSource({"2, 4", "4, 8", "16, 16"})
  void slowUploadsKeepTwoBlocksInFlightForEachDisk(int disks, int blocks) {
    UploadWindow window = new UploadWindow(16, 48);
    for (int i = 0; i < 20; i++) {
      window.waited(1_000_000_000, disks);
    }
    assertThat(window.blocks()).isEqualTo(blocks);
  }

  private static int after(UploadWindow window, long uploadMillis) {
    for (int i = 0; i < 20; i++) {
      window.waited(uploadMillis * 1_000_000, 0);
    }
    return window.blocks();
  }
}
