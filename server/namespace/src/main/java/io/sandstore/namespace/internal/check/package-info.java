/** Checks the tables against each other while commands change them. Start with {@code Scans}. */
@NullMarked
package io.sandstore.namespace.internal.check;

import org.jspecify.annotations.NullMarked;
