/** Restores entries, quotas and accounts. Start with {@code TreeRestore}. */
@NullMarked
package io.sandstore.backup.internal.restore;

import org.jspecify.annotations.NullMarked;
