/** Passes a FUSE mount from one container to the next (decision 90). */
@NullMarked
package io.sandstore.mount.internal.handover;

import org.jspecify.annotations.NullMarked;
