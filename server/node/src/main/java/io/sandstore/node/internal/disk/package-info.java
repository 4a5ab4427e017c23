/** Finds and identifies a node's disks, and records which of them it uses. */
@NullMarked
package io.sandstore.node.internal.disk;

import org.jspecify.annotations.NullMarked;
