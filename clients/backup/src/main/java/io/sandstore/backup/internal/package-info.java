/** Helpers of backup and restore that are not API. */
@NullMarked
package io.sandstore.backup.internal;

import org.jspecify.annotations.NullMarked;
