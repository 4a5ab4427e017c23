/** Classes that are public only so that modules can share them. They may change in any release. */
@NullMarked
package io.sandstore.host.internal;

import org.jspecify.annotations.NullMarked;
