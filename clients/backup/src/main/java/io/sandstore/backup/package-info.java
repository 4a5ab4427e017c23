/** Backups of a cluster's trees in a directory or a bucket, and the way back. */
@NullMarked
package io.sandstore.backup;

import org.jspecify.annotations.NullMarked;
