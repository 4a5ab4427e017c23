package io.sandstore.host;

import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.util.function.Consumer;

/** Links between processes. */
public interface Network {

  /** Takes links until it is closed. */
  @FunctionalInterface
  interface Listener extends Closeable {

    /** Why no links are taken at the moment; empty while they are. */
    default String trouble() {
      return "";
    }
  }

  /** How many accepted links there can be at a time. */
  default int capacity() {
    return 1024;
  }

  /** Returns true while a burst of accepted connections waits for handshakes. */
  default boolean isBacklogged() {
    return false;
  }

  /** Lets payloads that arrive slowly wait in temporary files on this disk. */
  default void spillTo(Disk disk) {}

  /** Returns the memory for the payloads of all clients together. */
  default long uploadBytes() {
    return 8L * Frame.PAYLOAD_BYTES_MAX;
  }

  /** What somebody has to see to before links end for it; empty: nothing. */
  default String warning() {
    return "";
  }

  /** How much longer a new link may take to its first frame, for what both ends compute. */
  default Duration handshake() {
    return Duration.ZERO;
  }

  /** What this process shows besides its certificate; empty: nothing. */
  default String token() {
    return "";
  }

  /** Accepts links at an address; each is handed to {@code accept} on a thread of its own. */
  Listener listen(String address, Consumer<Link> accept) throws IOException;

  /** Opens a link to {@code host:port}; resolves the name anew every time. */
  Link dial(String address, Duration limit) throws IOException;
}
