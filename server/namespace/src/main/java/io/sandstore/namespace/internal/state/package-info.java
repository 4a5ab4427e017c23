/** The replicated state and its invariants. Start with {@code NamespaceState}. */
@NullMarked
package io.sandstore.namespace.internal.state;

import org.jspecify.annotations.NullMarked;
