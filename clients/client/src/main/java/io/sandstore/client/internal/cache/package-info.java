/** Metadata that the client caches under file leases or directory leases. */
@NullMarked
package io.sandstore.client.internal.cache;

import org.jspecify.annotations.NullMarked;
