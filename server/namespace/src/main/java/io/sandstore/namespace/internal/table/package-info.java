/** Sorted tables on the heap, and the keys, rows and limits of the namespace. */
@NullMarked
package io.sandstore.namespace.internal.table;

import org.jspecify.annotations.NullMarked;
