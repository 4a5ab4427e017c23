/** A node's identity, bootstrap, joins, drains, voters and the members' total space. */
@NullMarked
package io.sandstore.node.internal.membership;

import org.jspecify.annotations.NullMarked;
