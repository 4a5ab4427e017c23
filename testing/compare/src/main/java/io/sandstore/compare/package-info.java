/** Benchmarks that compare Sand Store with other systems on one machine. */
@NullMarked
package io.sandstore.compare;

import org.jspecify.annotations.NullMarked;
