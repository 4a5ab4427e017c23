/** Passes file descriptors between processes, which the JDK cannot do. */
@NullMarked
package io.sandstore.mount.internal.posix;

import org.jspecify.annotations.NullMarked;
