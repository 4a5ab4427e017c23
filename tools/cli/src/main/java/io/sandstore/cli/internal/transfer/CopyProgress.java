package io.sandstore.cli.internal.transfer;

import io.sandstore.cli.internal.output.ProgressBar;
import io.sandstore.client.internal.tree.CopyListener;
import io.sandstore.text.Escapes;
import org.jspecify.annotations.Nullable;

/** Shows the progress of a copy on its current bar, and its notices on standard error. */
public class CopyProgress implements CopyListener {
  private volatile @Nullable ProgressBar bar;

  public void showOn(ProgressBar next) {
    bar = next;
  }

  @Override
  public void bytes(long count) {
    if (bar != null) {
      bar.bytes(count);
    }
  }

  @Override
  public void file() {
    if (bar != null) {
      bar.file();
    }
  }

  @Override
  public void notice(String message) {
    System.err.println(Escapes.value(message));
  }
}
