/** Open files and their buffered writes, shared by the FUSE mount and the NFS server. */
@NullMarked
package io.sandstore.mount.internal.files;

import org.jspecify.annotations.NullMarked;
