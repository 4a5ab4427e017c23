/** Connections to the nodes: routing, retries, hedged reads and the feature level. */
@NullMarked
package io.sandstore.client.internal.transport;

import org.jspecify.annotations.NullMarked;
