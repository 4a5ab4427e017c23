/** The cache of block data on a local disk. */
@NullMarked
package io.sandstore.client.internal.disk;

import org.jspecify.annotations.NullMarked;
