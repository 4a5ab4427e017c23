/** Lists, copies and deletes trees for every front end. Start with {@code TreeWalk}. */
@NullMarked
package io.sandstore.client.internal.tree;

import org.jspecify.annotations.NullMarked;
