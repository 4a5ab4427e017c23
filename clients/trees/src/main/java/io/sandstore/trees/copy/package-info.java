/** Plans and runs copies and syncs into, out of and within a cluster. */
@NullMarked
package io.sandstore.trees.copy;

import org.jspecify.annotations.NullMarked;
