/** Commands that test and measure a running cluster. */
@NullMarked
package io.sandstore.cli.internal.bench;

import org.jspecify.annotations.NullMarked;
