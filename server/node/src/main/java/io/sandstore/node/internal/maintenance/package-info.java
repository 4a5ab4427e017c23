/** The loop of background jobs, expiry, the block floor and the feature level. */
@NullMarked
package io.sandstore.node.internal.maintenance;

import org.jspecify.annotations.NullMarked;
