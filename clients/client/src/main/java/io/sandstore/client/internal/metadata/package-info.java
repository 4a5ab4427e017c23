/** Routes one identity's queries and commands through the caches, write-back and the session. */
@NullMarked
package io.sandstore.client.internal.metadata;

import org.jspecify.annotations.NullMarked;
