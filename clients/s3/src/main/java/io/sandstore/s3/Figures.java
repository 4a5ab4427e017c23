package io.sandstore.s3;

import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.LongAdder;

/** What a gateway did, for Prometheus. */
final class Figures {

  private final Map<String, LongAdder> requests = new ConcurrentSkipListMap<>();
  private final Map<String, LongAdder> nanos = new ConcurrentSkipListMap<>();
  final AtomicInteger underWay = new AtomicInteger();

  void count(String operation, int status, long tookNanos) {
    String labels = "{operation=\"%s\",status=\"%d\"}".formatted(operation, status);
    requests.computeIfAbsent(labels, l -> new LongAdder()).increment();
    nanos.computeIfAbsent("{operation=\"" + operation + "\"}", l -> new LongAdder()).add(tookNanos);
  }

  String text() {
    StringBuilder text = new StringBuilder("# TYPE sandstore_s3_requests_total counter\n");
    requests.forEach(
        (labels, count) ->
            text.append("sandstore_s3_requests_total")
                .append(labels)
                .append(' ')
                .append(count)
                .append('\n'));
    text.append("# TYPE sandstore_s3_request_seconds_total counter\n");
    nanos.forEach(
        (labels, sum) ->
            text.append("sandstore_s3_request_seconds_total")
                .append(labels)
                .append(' ')
                .append(sum.sum() / 1e9)
                .append('\n'));
    text.append("# TYPE sandstore_s3_requests_under_way gauge\n");
    return text.append("sandstore_s3_requests_under_way ").append(underWay).append('\n').toString();
  }
}
