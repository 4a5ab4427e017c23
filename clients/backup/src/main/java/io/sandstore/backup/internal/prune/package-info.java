/** Verifies a repository, and frees its unused data. Start with {@code Sweep}. */
@NullMarked
package io.sandstore.backup.internal.prune;

import org.jspecify.annotations.NullMarked;
