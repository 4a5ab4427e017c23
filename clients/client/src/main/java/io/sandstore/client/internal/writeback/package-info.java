/** Completes commands locally, commits them later in order, and reports losses. */
@NullMarked
package io.sandstore.client.internal.writeback;

import org.jspecify.annotations.NullMarked;
