/** Creates the AOT caches at build time, from training runs of the servers and the commands. */
@NullMarked
package io.sandstore.cli.internal.training;

import org.jspecify.annotations.NullMarked;
