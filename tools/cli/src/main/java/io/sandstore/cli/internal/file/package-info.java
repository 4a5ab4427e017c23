/** Commands that read and change files, snapshots, clones and quotas. */
@NullMarked
package io.sandstore.cli.internal.file;

import org.jspecify.annotations.NullMarked;
