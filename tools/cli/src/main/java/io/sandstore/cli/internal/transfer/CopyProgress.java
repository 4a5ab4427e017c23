package io.sandstore.cli.internal.transfer;

import io.sandstore.cli.internal.output.ProgressBar;
import io.sandstore.text.Escapes;
import io.sandstore.trees.copy.CopyListener;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/** Shows the progress of a copy on its current bar, and its notices on standard error. */
public class CopyProgress implements CopyListener {
  private volatile @Nullable ProgressBar bar;
  private final AtomicLong bytes = new AtomicLong();
  private final AtomicLong files = new AtomicLong();

  public void showOn(ProgressBar next) {
    bar = next;
    bytes.set(0);
    files.set(0);
  }

  long bytesShown() {
    return bytes.get();
  }

  long filesShown() {
    return files.get();
  }

  @Override
  public void bytes(long count) {
    bytes.addAndGet(count);
    if (bar != null) {
      bar.bytes(count);
    }
  }

  @Override
  public void file() {
    files.incrementAndGet();
    if (bar != null) {
      bar.file();
    }
  }

  @Override
  public void notice(String message) {
    System.err.println(Escapes.value(message));
  }
}
