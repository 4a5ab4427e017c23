package io.sandstore.experiment;

import io.sandstore.bench.internal.load.LoadResult;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/** The three nodes of a turn. They can be closed at any time, and do not start after that. */
interface Nodes extends AutoCloseable {

  /** Returns when they serve, with their data on the turn's disk. */
  void start() throws IOException, InterruptedException;

  /** Runs the phases, and kills the primary. */
  LoadResult load(Plan plan) throws IOException, InterruptedException;

  /** A node that ended says why in its log, which goes with the turn. A line for each. */
  List<String> lastWords() throws IOException;

  /** Copies the logs and other records of the run into a directory, also after a failure. */
  default void keep(Path directory) throws IOException {}

  @Override
  void close() throws IOException;
}
