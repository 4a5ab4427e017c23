/** Creates, reviews, merges and discards workspaces. */
@NullMarked
package io.sandstore.workspaces;

import org.jspecify.annotations.NullMarked;
