/** Reads text that people type, and escapes text that is shown to them. */
@NullMarked
package io.sandstore.text;

import org.jspecify.annotations.NullMarked;
