package io.sandstore.experiment;

import io.sandstore.experiment.internal.runner.Shell;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/** Where an experiment takes place. It can be closed at any time, and more than once. */
interface Site extends AutoCloseable {

  /** Comes before all else. Returns what the fingerprint says of the code that will run. */
  Map<String, String> open(List<String> profiles) throws IOException;

  /** Of the machine that has the disk. */
  Shell shell();

  /** On that machine, on the disk that is asked about. */
  Path directory();

  /** Below that directory; removed before and after each turn, so nobody else's has this name. */
  Path home();

  /** Nodes that do not run yet. */
  Nodes nodes(String profile, Disk disk) throws IOException;

  @Override
  void close() throws IOException;
}
