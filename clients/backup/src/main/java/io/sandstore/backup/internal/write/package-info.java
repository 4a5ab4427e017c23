/** Writes one backup. Start with {@code BackupRun}. */
@NullMarked
package io.sandstore.backup.internal.write;

import org.jspecify.annotations.NullMarked;
