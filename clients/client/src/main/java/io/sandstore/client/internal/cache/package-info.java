/** Metadata that the client caches under leases. */
@NullMarked
package io.sandstore.client.internal.cache;

import org.jspecify.annotations.NullMarked;
