package io.sandstore.experiment;

import java.nio.file.Path;
import java.util.Optional;

/**
 * The inputs of one attempt at a run.
 *
 * @param version empty unless the experiment compares versions
 * @param directory on this machine, for the run's logs, metrics and recordings; empty at first
 * @param surroundings observes the nodes' machine during the load
 */
record RunSetup(
    Plan plan,
    Turn.Pair pair,
    NodeProfile profile,
    Optional<Version> version,
    Path directory,
    Surroundings surroundings) {}
