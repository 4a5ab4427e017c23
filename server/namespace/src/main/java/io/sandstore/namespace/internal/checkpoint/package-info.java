/** Writes and loads checkpoints of the state, and serves tables from one on disk. */
@NullMarked
package io.sandstore.namespace.internal.checkpoint;

import org.jspecify.annotations.NullMarked;
