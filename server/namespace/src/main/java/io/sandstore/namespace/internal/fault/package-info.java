/** The reasons to reject a request, and the form in which sessions store them. */
@NullMarked
package io.sandstore.namespace.internal.fault;

import org.jspecify.annotations.NullMarked;
