/**
 * The measurement of one run of an experiment. It is part of the node image, so the same code runs
 * on a workstation and in a pod. Not API. Starting point: {@link
 * io.sandstore.bench.internal.load.Load}.
 */
@NullMarked
package io.sandstore.bench.internal.load;

import org.jspecify.annotations.NullMarked;
