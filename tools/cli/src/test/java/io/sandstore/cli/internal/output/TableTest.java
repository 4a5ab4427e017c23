package io.sandstore.cli.internal.output;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;

class TableTest {

  @Test
  void cellsAreAlignedBelowTheirTitlesAndWideOnesAreNotCut() {
    Table table = new Table().left("NAME", 6).right("SIZE", 5).gap(2).left("PATH");
    table.row("a", 12, "/a");
    table.row("too wide", 1234567, "/b");
    assertThat(table.lines())
        .containsExactly("NAME    SIZE  PATH", "a         12  /a", "too wide 1234567  /b");
  }

  @Test
  void fittedColumnGrowsWithItsCellsButNotWithNotes() {
    Table table = new Table().fitted("NODE").fitted("ADDRESS").left("ROLE");
    table.row("node-10", "a:1", "primary");
    table.row("n");
    table.note("a line of its own");
    assertThat(table.lines())
        .containsExactly(
            "NODE    ADDRESS ROLE", "node-10 a:1     primary", "n      ", "a line of its own");
  }

  @Test
  void tableWithoutTitlesHasOnlyItsRows() {
    Table table = new Table().gap(2).left("", 3).left("");
    assertThat(table.lines()).isEmpty();
    table.row("a", "b");
    assertThat(table.lines()).containsExactly("  a   b");
    assertThatThrownBy(() -> table.row("a", "b", "c")).hasMessageContaining("3 cells");
  }
}
