/** The routes below {@code /v1/}, which S3 lacks: batches, snapshots, clones and quotas. */
@NullMarked
package io.sandstore.s3.internal.extension;

import org.jspecify.annotations.NullMarked;
