/** A cluster as a directory: Linux's FUSE protocol on /dev/fuse. NFS is in {@code internal}. */
@NullMarked
package io.sandstore.mount;

import org.jspecify.annotations.NullMarked;
