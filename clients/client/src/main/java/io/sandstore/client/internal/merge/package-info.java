/** Plans and applies the merge of a clone, as git would. Start with {@code ThreeWayMerge}. */
@NullMarked
package io.sandstore.client.internal.merge;

import org.jspecify.annotations.NullMarked;
