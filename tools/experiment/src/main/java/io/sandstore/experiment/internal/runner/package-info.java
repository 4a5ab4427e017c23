/** The runner of all benchmarks: rounds, the machine's description, the result file and tables. */
@NullMarked
package io.sandstore.experiment.internal.runner;

import org.jspecify.annotations.NullMarked;
