/** Parses tar archives, and builds and encodes the indexes of shards. */
@NullMarked
package io.sandstore.client.internal.shard;

import org.jspecify.annotations.NullMarked;
