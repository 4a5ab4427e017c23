/** Copies, syncs, undeletes and checks whole trees. */
@NullMarked
package io.sandstore.trees;

import org.jspecify.annotations.NullMarked;
