/** What a mount does for each process, as {@code sandstore top} shows it. */
@NullMarked
package io.sandstore.mount.internal.activity;

import org.jspecify.annotations.NullMarked;
