package io.sandstore.client.internal.merge;

import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;

/**
 * A git object as its file describes it. Nothing has been verified.
 *
 * @param type one of JGit's {@code Constants.OBJ_*}
 */
record StoredObject(int type, long size, InputStream data) implements Closeable {
  @Override
  public void close() throws IOException {
    data.close();
  }
}
