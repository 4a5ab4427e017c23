/** The codec {@code zstd}. It uses only the interfaces that an outside component has. */
@NullMarked
package io.sandstore.zstd;

import org.jspecify.annotations.NullMarked;
