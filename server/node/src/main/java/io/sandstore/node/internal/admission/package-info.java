/** Reserves heap and disk space for a command before it enters the log. */
@NullMarked
package io.sandstore.node.internal.admission;

import org.jspecify.annotations.NullMarked;
