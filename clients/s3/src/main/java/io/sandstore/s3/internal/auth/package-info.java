/** Access keys, and the verification of signed requests and forms. */
@NullMarked
package io.sandstore.s3.internal.auth;

import org.jspecify.annotations.NullMarked;
