/** The pages, scripts and styles of the dashboard and the web console. */
@NullMarked
package io.sandstore.web;

import org.jspecify.annotations.NullMarked;
