/** Requests that read, write, copy, list and delete objects. */
@NullMarked
package io.sandstore.s3.internal.object;

import org.jspecify.annotations.NullMarked;
