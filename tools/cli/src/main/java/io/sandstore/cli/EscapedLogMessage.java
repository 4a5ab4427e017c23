package io.sandstore.cli;

import ch.qos.logback.classic.pattern.ThrowableProxyConverter;
import ch.qos.logback.classic.spi.ILoggingEvent;
import io.sandstore.text.Escapes;

/** Formats a log message as one line, followed by its stack trace, with no control characters. */
public final class EscapedLogMessage extends ThrowableProxyConverter {

  @Override
  public String convert(ILoggingEvent event) {
    return Escapes.value(String.valueOf(event.getFormattedMessage()))
        + "\n"
        + Escapes.text(super.convert(event));
  }
}
