package io.sandstore.sim;

import io.sandstore.replication.Views;
import io.sandstore.replication.ViewsInMemory;
import java.io.IOException;
import java.util.Map;
import java.util.Optional;

/** Views that all nodes of a simulation share; now and then they cannot be reached. */
final class SimViews implements Views {

  private static final int AWAY_ONE_IN = 8;

  private final World world;
  private final ViewsInMemory records = new ViewsInMemory();

  /** Nobody reaches them. */
  boolean away;

  /** Who asks has no memory for it. */
  boolean lacksMemory;

  SimViews(World world) {
    this.world = world;
  }

  @Override
  public View read(String name) throws IOException {
    reach();
    return records.read(name);
  }

  @Override
  public View compareAndSet(String name, long version, Map<String, String> fields)
      throws IOException {
    reach();
    View now = records.compareAndSet(name, version, fields);
    reach(); // or the answer is lost
    return now;
  }

  /** For those who only look: it does not fail. */
  View look(String name) {
    return records.read(name);
  }

  private void reach() throws IOException {
    if (lacksMemory) {
      throw new OutOfMemoryError("Cannot reserve direct buffer memory (simulated)");
    }
    if (away || world.random.nextInt(AWAY_ONE_IN) == 0) {
      throw new IOException("the records cannot be reached");
    }
  }

  @Override
  public String place(String name) {
    return records.place(name);
  }

  @Override
  public Optional<String> lacks() {
    return records.lacks();
  }
}
