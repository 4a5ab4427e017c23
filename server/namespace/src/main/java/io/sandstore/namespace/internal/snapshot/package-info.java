/** Snapshots, clones, restores and promotions. */
@NullMarked
package io.sandstore.namespace.internal.snapshot;

import org.jspecify.annotations.NullMarked;
