/** Lifecycle rules, and the background removal of expired objects and uploads. */
@NullMarked
package io.sandstore.s3.internal.lifecycle;

import org.jspecify.annotations.NullMarked;
