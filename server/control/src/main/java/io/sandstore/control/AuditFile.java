package io.sandstore.control;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.encoder.EncoderBase;
import ch.qos.logback.core.rolling.FixedWindowRollingPolicy;
import ch.qos.logback.core.rolling.LengthCounter;
import ch.qos.logback.core.rolling.LengthCounterBase;
import ch.qos.logback.core.rolling.RollingFileAppender;
import ch.qos.logback.core.rolling.TriggeringPolicyBase;
import com.fasterxml.jackson.core.io.JsonStringEncoder;
import io.sandstore.host.jvm.PrivateFiles;
import io.sandstore.node.Audit;
import java.io.Closeable;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import org.slf4j.LoggerFactory;
import org.slf4j.event.KeyValuePair;

/**
 * Keeps what {@link Audit} tells, a line of JSON for each event: {@code audit.log}, and {@value
 * #OLD_FILES} that were full before it. What cannot be written is lost, and the node goes on.
 */
final class AuditFile implements Closeable {

  private static final int OLD_FILES = 4;

  /** All of them are a fifth of what a full disk keeps for the log. */
  static final long FILE_BYTES = 10 << 20;

  private static final byte[] NOTHING = {};

  private final Logger logger;
  private final RollingFileAppender<ILoggingEvent> file =
      new RollingFileAppender<>() {
        @Override
        public void openFile(String name) throws IOException {
          Path path = Path.of(name).toAbsolutePath();
          PrivateFiles.createDirectory(Objects.requireNonNull(path.getParent()));
          PrivateFiles.open(path).close();
          super.openFile(name);
        }
      };

  AuditFile(Path directory, String node) {
    LoggerContext context = (LoggerContext) LoggerFactory.getILoggerFactory();
    this.logger = context.getLogger(Audit.LOGGER);
    Path current = directory.resolve("audit.log");
    file.setContext(context);
    file.setFile(current.toString());
    file.setEncoder(new Lines(node));

    FixedWindowRollingPolicy old = new FixedWindowRollingPolicy();
    old.setContext(context);
    old.setParent(file);
    old.setFileNamePattern(current + ".%i");
    old.setMaxIndex(OLD_FILES);
    old.start();
    file.setRollingPolicy(old);

    Full full = new Full();
    full.start();
    file.setTriggeringPolicy(full);

    file.start();
    logger.addAppender(file);
    logger.setAdditive(false);
    logger.setLevel(Level.INFO);
  }

  @Override
  public void close() {
    logger.setLevel(Level.OFF);
    logger.detachAppender(file);
    file.stop();
  }

  /** Counts what is written. Logback's own looks now and then, and much can come in between. */
  private static final class Full extends TriggeringPolicyBase<ILoggingEvent> {
    private final LengthCounter written = new LengthCounterBase();

    @Override
    public LengthCounter getLengthCounter() {
      return written;
    }

    @Override
    public boolean isTriggeringEvent(File current, ILoggingEvent event) {
      boolean full = written.getLength() >= FILE_BYTES;
      if (full) {
        written.reset();
      }
      return full;
    }
  }

  private static final class Lines extends EncoderBase<ILoggingEvent> {
    /** The start that all lines of one millisecond share. */
    private record Prefix(long millis, String text) {}

    private final String node;
    private volatile Prefix last = new Prefix(Long.MIN_VALUE, "");

    Lines(String node) {
      this.node = node;
    }

    @Override
    public byte[] headerBytes() {
      return NOTHING;
    }

    @Override
    public byte[] encode(ILoggingEvent event) {
      StringBuilder line = new StringBuilder(256).append(prefix(event.getTimeStamp()));
      for (KeyValuePair pair : event.getKeyValuePairs()) {
        append(line.append(",\"").append(pair.key).append("\":"), pair.value);
      }
      return line.append("}\n").toString().getBytes(StandardCharsets.UTF_8);
    }

    private String prefix(long millis) {
      Prefix known = last;
      if (known.millis != millis) {
        StringBuilder text = new StringBuilder("{\"time\":\"");
        append(text.append(Instant.ofEpochMilli(millis)).append("\",\"node\":"), node);
        known = new Prefix(millis, text.toString());
        last = known;
      }
      return known.text;
    }

    /** An object mapper would allocate its buffers again for each request's virtual thread. */
    private static void append(StringBuilder line, Object value) {
      if (value instanceof Number) {
        line.append(value);
      } else if (value instanceof List<?> values) {
        line.append('[');
        for (int i = 0; i < values.size(); i++) {
          append(line.append(i == 0 ? "" : ","), values.get(i));
        }
        line.append(']');
      } else {
        JsonStringEncoder.getInstance().quoteAsString(value.toString(), line.append('"'));
        line.append('"');
      }
    }

    @Override
    public byte[] footerBytes() {
      return NOTHING;
    }
  }
}
