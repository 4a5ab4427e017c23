package io.sandstore.sim;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.UnsynchronizedAppenderBase;
import io.sandstore.node.Audit;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.slf4j.LoggerFactory;

/** Collects the audit events of one caller from all nodes in this process, until it is closed. */
public final class AuditEvents extends UnsynchronizedAppenderBase<ILoggingEvent>
    implements AutoCloseable {

  private final Logger logger = (Logger) LoggerFactory.getLogger(Audit.LOGGER);
  private final Queue<String> events = new ConcurrentLinkedQueue<>();
  private final String who;

  public AuditEvents(String who) {
    this.who = who;
    start();
    logger.setAdditive(false);
    logger.addAppender(this);
    logger.setLevel(Level.INFO);
  }

  @Override
  protected void append(ILoggingEvent event) {
    Map<String, Object> values = new HashMap<>();
    event.getKeyValuePairs().forEach(pair -> values.put(pair.key, pair.value));
    if (who.equals(values.get("who"))) {
      events.add(
          values.get("what")
              + " "
              + values.getOrDefault("members", values.get("files"))
              + " "
              + values.get("outcome"));
    }
  }

  /** Returns each event's operation, files and outcome. */
  public List<String> all() {
    return List.copyOf(events);
  }

  @Override
  public void close() {
    logger.setLevel(null);
    logger.detachAppender(this);
    logger.setAdditive(true);
  }
}
