/** A cluster as an object store: the protocol of S3, on the client library. */
@NullMarked
package io.sandstore.s3;

import org.jspecify.annotations.NullMarked;
