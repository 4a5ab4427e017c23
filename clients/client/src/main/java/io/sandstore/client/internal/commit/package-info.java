/** The commit queue, which combines steps into one block and one command. */
@NullMarked
package io.sandstore.client.internal.commit;

import org.jspecify.annotations.NullMarked;
