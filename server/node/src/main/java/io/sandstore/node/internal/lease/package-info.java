/** Grants leases to clients' caches, and recalls them before a change. */
@NullMarked
package io.sandstore.node.internal.lease;

import org.jspecify.annotations.NullMarked;
