/** Removes cache files when they expire or when space is scarce. */
@NullMarked
package io.sandstore.node.internal.eviction;

import org.jspecify.annotations.NullMarked;
