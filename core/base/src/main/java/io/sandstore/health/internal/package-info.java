/** The health model, which every display of a cluster's status shares. Not supported API. */
@NullMarked
package io.sandstore.health.internal;

import org.jspecify.annotations.NullMarked;
