/** Objects as files: names, attributes, listings and conditional changes. Handles no requests. */
@NullMarked
package io.sandstore.s3.internal.store;

import org.jspecify.annotations.NullMarked;
