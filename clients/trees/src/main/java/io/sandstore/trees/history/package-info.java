/** Finds the versions of a path in snapshots, and undeletes them. */
@NullMarked
package io.sandstore.trees.history;

import org.jspecify.annotations.NullMarked;
