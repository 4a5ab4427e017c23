/** The file system algorithms that commands share, and the rules that they follow. */
@NullMarked
package io.sandstore.namespace.internal.effect;

import org.jspecify.annotations.NullMarked;
