/** Shared by the project's modules. Not supported API. */
@NullMarked
package io.sandstore.task.internal;

import org.jspecify.annotations.NullMarked;
