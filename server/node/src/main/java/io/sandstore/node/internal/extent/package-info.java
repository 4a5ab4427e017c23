/** Merges small extents and compacts partly dead blocks: one rewriter with two planners. */
@NullMarked
package io.sandstore.node.internal.extent;

import org.jspecify.annotations.NullMarked;
