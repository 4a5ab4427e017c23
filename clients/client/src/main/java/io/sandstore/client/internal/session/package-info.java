/** Applies each command exactly once, across retries and a takeover by another process. */
@NullMarked
package io.sandstore.client.internal.session;

import org.jspecify.annotations.NullMarked;
