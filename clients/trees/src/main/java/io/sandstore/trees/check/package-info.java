/** Drives the nodes through a check of the cluster. Start with {@code ClusterCheck}. */
@NullMarked
package io.sandstore.trees.check;

import org.jspecify.annotations.NullMarked;
