/** A node's dashboard, and the scripts and styles that the web console shares with it. */
@NullMarked
package io.sandstore.web;

import org.jspecify.annotations.NullMarked;
