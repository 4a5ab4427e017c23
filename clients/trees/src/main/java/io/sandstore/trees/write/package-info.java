/**
 * Creates trees in a cluster, for copies, restores and undeletes. Start with {@code TreeWriter}.
 */
@NullMarked
package io.sandstore.trees.write;

import org.jspecify.annotations.NullMarked;
