/** MinIO's event listener, served from the change feed of the cluster. */
@NullMarked
package io.sandstore.s3.internal.event;

import org.jspecify.annotations.NullMarked;
