/** Plans and applies the merge of a clone. Start with {@code PlannedMerge}. */
@NullMarked
package io.sandstore.client.internal.merge;

import org.jspecify.annotations.NullMarked;
