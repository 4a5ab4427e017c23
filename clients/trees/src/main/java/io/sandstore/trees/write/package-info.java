/** Creates trees in a cluster, for copies, restores and undeletes. */
@NullMarked
package io.sandstore.trees.write;

import org.jspecify.annotations.NullMarked;
