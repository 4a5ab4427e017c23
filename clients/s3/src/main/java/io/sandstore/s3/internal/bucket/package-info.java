/** Requests on buckets, and their stored policies, ACLs and CORS rules. */
@NullMarked
package io.sandstore.s3.internal.bucket;

import org.jspecify.annotations.NullMarked;
