package io.sandstore.host;

import java.util.ServiceLoader;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.helpers.NOPLogger;
import org.slf4j.spi.SLF4JServiceProvider;

/**
 * Creates the loggers of code that runs in users' programs, where SLF4J would warn if it has no
 * provider.
 */
public final class Logs {

  private static final boolean ENABLED = hasProvider();

  private Logs() {}

  /** Returns the class's logger, or one that discards everything if the program has no logging. */
  public static Logger of(Class<?> type) {
    return ENABLED ? LoggerFactory.getLogger(type) : NOPLogger.NOP_LOGGER;
  }

  private static boolean hasProvider() {
    ClassLoader loader = LoggerFactory.class.getClassLoader();
    // The first two are how an explicit choice and SLF4J 1 bind. A program with SLF4J 1 lacks the
    // interface.
    return System.getProperty("slf4j.provider") != null
        || LoggerFactory.class.getResource("/org/slf4j/impl/StaticLoggerBinder.class") != null
        || (LoggerFactory.class.getResource("spi/SLF4JServiceProvider.class") != null
            && ServiceLoader.load(SLF4JServiceProvider.class, loader).stream()
                .findAny()
                .isPresent());
  }
}
