/** Answers queries without changing the state. Start with {@code Queries}. */
@NullMarked
package io.sandstore.namespace.internal.query;

import org.jspecify.annotations.NullMarked;
