/** Programs that nobody here wrote, at work in a cluster and in a local directory. */
@NullMarked
package io.sandstore.programs;

import org.jspecify.annotations.NullMarked;
