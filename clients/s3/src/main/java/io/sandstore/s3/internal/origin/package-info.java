/** Other S3 stores: their client, and the attached buckets that cache them. */
@NullMarked
package io.sandstore.s3.internal.origin;

import org.jspecify.annotations.NullMarked;
