package io.sandstore.bench.internal.load;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.sandstore.bench.Bench;
import java.util.List;

/**
 * The work of one run.
 *
 * @param seconds of each phase
 * @param warmUpSeconds of all phases together
 * @param files empty files to create first
 * @param coldReads true to add the phases of {@link ColdReads}
 * @param recorded true to run Flight Recorder in the nodes during the phases
 */
public record LoadPlan(
    List<Bench.Phase> phases,
    List<Integer> concurrencies,
    int seconds,
    int warmUpSeconds,
    long files,
    boolean coldReads,
    @JsonInclude(JsonInclude.Include.NON_DEFAULT) boolean recorded) {}
