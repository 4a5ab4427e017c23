/** Multipart uploads: their requests, their stored parts and their completion. */
@NullMarked
package io.sandstore.s3.internal.multipart;

import org.jspecify.annotations.NullMarked;
