package io.sandstore.client.internal.writeback;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.sandstore.host.jvm.FileDisk;
import io.sandstore.wire.JournalEntry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RescueDirectoryTest {

  @TempDir Path directory;
  private RescueDirectory rescued;

  @BeforeEach
  void open() throws IOException {
    rescued = new RescueDirectory(new FileDisk(directory));
  }

  private void rescue(String path, String text) throws IOException {
    JournalEntry.Builder write = JournalEntry.newBuilder().addAffected(2).setPath(path);
    write.getStepBuilder().getWriteBuilder().setInlineData(ByteString.copyFromUtf8(text));
    List<JournalEntry> changes = List.of(write.build());
    rescued.store(text, RescuedFile.of(changes), changes, "a test");
  }

  @Test
  void rescueWorksAfterTheUserHasRemovedAnEarlierOne() throws IOException {
    rescue("/d/file", "first");
    Files.move(directory.resolve("rescued"), directory.resolve("moved"));
    rescue("/d/file", "second");
    assertThat(directory.resolve("rescued/files/d/file")).hasContent("second");
  }

  @Test
  void pathNeitherEscapesNorReplacesAnEarlierFile() throws IOException {
    rescue("/../../file", "first");
    rescue("/file", "second");
    rescue("/file/below", "third");
    assertThat(directory.resolve("rescued/files/file")).hasContent("first");
    assertThat(directory.resolve("rescued/second-inode-2")).hasContent("second");
    assertThat(directory.resolve("rescued/third-inode-2")).hasContent("third");
  }
}
