/** The mixed test: random combinations of features, clients and faults against one model. */
@NullMarked
package io.sandstore.chaos.mixed;

import org.jspecify.annotations.NullMarked;
