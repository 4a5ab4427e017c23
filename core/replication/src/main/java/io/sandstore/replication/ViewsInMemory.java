package io.sandstore.replication;

import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/** Records of those who share this object: nodes of one process, or of a simulation. */
public final class ViewsInMemory implements Views {

  private final Map<String, View> records = new HashMap<>();

  @Override
  public synchronized View read(String name) {
    return records.getOrDefault(name, View.NONE);
  }

  @Override
  public synchronized View compareAndSet(String name, long version, Map<String, String> fields) {
    View now = read(name);
    if (now.version() == version) {
      now = new View(version + 1, fields);
      records.put(name, now);
    }
    return now;
  }

  @Override
  public String place(String name) {
    return "record " + name;
  }

  @Override
  public Optional<String> lacks() {
    return Optional.empty();
  }
}
