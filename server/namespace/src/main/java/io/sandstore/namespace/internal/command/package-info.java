/** One {@code Operation} class per replicated command, selected by {@code Operations}. */
@NullMarked
package io.sandstore.namespace.internal.command;

import org.jspecify.annotations.NullMarked;
