package io.sandstore.cli.internal.output;

import java.util.ArrayList;
import java.util.List;

/**
 * Aligns rows in columns, below a line of titles if any column has one. A cell that is wider than
 * its column is not cut, and shifts the rest of its row. The caller escapes the cells.
 */
public final class Table {

  /**
   * @param fitted whether the width grows with the cells
   */
  private record Column(int gap, String title, int width, boolean right, boolean fitted) {}

  /**
   * @param note a line that is not aligned, if there are no cells
   */
  private record Row(List<String> cells, String note) {}

  private final List<Column> columns = new ArrayList<>();
  private final List<Row> rows = new ArrayList<>();
  private int nextGap;

  /** Sets the spaces before the next column. By default the first has none and the others one. */
  public Table gap(int spaces) {
    nextGap = spaces;
    return this;
  }

  /** Adds a column without padding, which suits the last one. */
  public Table left(String title) {
    return left(title, 0);
  }

  public Table left(String title, int width) {
    return add(new Column(nextGap, title, width, false, false));
  }

  public Table right(String title, int width) {
    return add(new Column(nextGap, title, width, true, false));
  }

  /** Adds a left-aligned column that is as wide as its title and its widest cell. */
  public Table fitted(String title) {
    return add(new Column(nextGap, title, title.length(), false, true));
  }

  private Table add(Column column) {
    columns.add(column);
    nextGap = 1;
    return this;
  }

  /** Adds a row, which may omit the last columns. */
  public void row(Object... cells) {
    if (cells.length == 0 || cells.length > columns.size()) {
      throw new IllegalStateException(
          "a row has %d cells instead of 1 to %d".formatted(cells.length, columns.size()));
    }
    List<String> texts = new ArrayList<>();
    for (Object cell : cells) {
      texts.add(String.valueOf(cell));
    }
    rows.add(new Row(texts, ""));
  }

  /** Adds a line that ignores the columns. */
  public void note(String line) {
    rows.add(new Row(List.of(), line));
  }

  public List<String> lines() {
    List<String> titles = new ArrayList<>();
    int[] widths = new int[columns.size()];
    for (int i = 0; i < widths.length; i++) {
      titles.add(columns.get(i).title);
      widths[i] = width(i);
    }
    List<String> lines = new ArrayList<>();
    if (!String.join("", titles).isEmpty()) {
      lines.add(align(titles, widths));
    }
    for (Row row : rows) {
      lines.add(row.cells.isEmpty() ? row.note : align(row.cells, widths));
    }
    return lines;
  }

  /** Prints the lines on standard output. */
  public void print() {
    for (String line : lines()) {
      System.out.println(line);
    }
  }

  private int width(int column) {
    int width = columns.get(column).width;
    if (columns.get(column).fitted) {
      for (Row row : rows) {
        width = Math.max(width, column < row.cells.size() ? row.cells.get(column).length() : 0);
      }
    }
    return width;
  }

  private String align(List<String> cells, int[] widths) {
    StringBuilder line = new StringBuilder();
    for (int i = 0; i < cells.size(); i++) {
      Column column = columns.get(i);
      int padding = Math.max(0, widths[i] - cells.get(i).length());
      int before = column.right ? padding : 0;
      line.repeat(" ", column.gap + before).append(cells.get(i)).repeat(" ", padding - before);
    }
    return line.toString();
  }
}
