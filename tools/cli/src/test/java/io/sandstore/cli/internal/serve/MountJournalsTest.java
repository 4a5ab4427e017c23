package io.sandstore.cli.internal.serve;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MountJournalsTest {

  @TempDir Path root;

  @Test
  void journalCountsAsCommittedUnlessChangesWereRescued() throws Exception {
    try (JournalDirectory journal = JournalDirectory.create(root, Path.of("/mnt/sand"))) {
      Files.createDirectory(journal.rescued());
      assertThat(MountJournals.awaitCommitted(journal)).isFalse();

      Files.delete(journal.rescued());
      journal.deleteIfEmpty(); // As the server does when it exits.
      assertThat(MountJournals.awaitCommitted(journal)).isTrue();
    }
  }
}
