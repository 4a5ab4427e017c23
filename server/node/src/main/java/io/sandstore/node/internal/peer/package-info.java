/** Addresses of the other nodes, and connections to them. */
@NullMarked
package io.sandstore.node.internal.peer;

import org.jspecify.annotations.NullMarked;
