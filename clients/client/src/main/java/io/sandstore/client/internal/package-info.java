/**
 * Classes that are public only so that the project's clients can share them. They are not supported
 * API and may change in any release.
 */
@NullMarked
package io.sandstore.client.internal;

import org.jspecify.annotations.NullMarked;
