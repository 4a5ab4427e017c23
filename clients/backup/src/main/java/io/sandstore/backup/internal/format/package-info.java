/** The files of a repository, and how to read them. Start with {@code Manifest}. */
@NullMarked
package io.sandstore.backup.internal.format;

import org.jspecify.annotations.NullMarked;
