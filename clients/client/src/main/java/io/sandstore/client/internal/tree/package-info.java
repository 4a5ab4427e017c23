/** Lists, protects and deletes trees, and writes single entries. Start with {@code TreeWalk}. */
@NullMarked
package io.sandstore.client.internal.tree;

import org.jspecify.annotations.NullMarked;
