/** The S3 wire protocol: requests, bodies, checksums, documents and errors. */
@NullMarked
package io.sandstore.s3.internal.protocol;

import org.jspecify.annotations.NullMarked;
