package io.sandstore.host.jvm;

import io.sandstore.host.NoRoomException;
import io.sandstore.host.internal.SystemError;
import java.io.IOException;

/** Tells what ran out from what is broken: the JDK keeps errno to itself and passes on its text. */
final class Shortage {

  private Shortage() {}

  /** The same failure, as a {@link NoRoomException} if it is one. */
  static IOException told(IOException e) {
    String text = String.valueOf(e.getMessage());
    return SystemError.isShortage(e) ? new NoRoomException(text, e) : e;
  }
}
