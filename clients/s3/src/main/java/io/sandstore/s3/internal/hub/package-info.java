/** The protocol of the Hugging Face Hub: the routes that serve versions, and a client of them. */
@NullMarked
package io.sandstore.s3.internal.hub;

import org.jspecify.annotations.NullMarked;
