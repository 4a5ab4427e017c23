package io.sandstore.namespace.internal.state;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.wire.JournalRow;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class JournalTableTest {

  private final JournalTable table = new JournalTable();

  private void add(long id, int owner, long ageMs) {
    table.add(JournalRow.newBuilder().setId(id).setOwner(owner).setCreatedAgeMs(ageMs).build());
  }

  @ParameterizedTest
  @CsvSource({"0, 8192", "501, 2048"})
  void atTheLimitOnlyAnOldRowIsDisplaced(int owner, int limit) {
    for (int id = 1; id <= limit; id++) {
      add(id, owner, 0);
    }
    assertThatThrownBy(() -> add(limit + 1, owner, JournalTable.PROTECTED_MS - 1))
        .isInstanceOf(Refused.class);
    add(limit + 1, owner, JournalTable.PROTECTED_MS);
    assertThat(table.rows.live).hasSize(limit).doesNotContainKey(1L);
  }

  @Test
  void anotherOwnerCanNeitherUseNorEndARow() {
    add(1, 501, 0);
    table.end(1, 502);
    assertThatThrownBy(() -> table.require(1, 502)).isInstanceOf(Refused.class);
    assertThat(table.require(1, 501).getId()).isOne();
  }
}
