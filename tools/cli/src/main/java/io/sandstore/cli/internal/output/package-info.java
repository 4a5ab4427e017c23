/** Text, JSON, progress bars and exit codes. */
@NullMarked
package io.sandstore.cli.internal.output;

import org.jspecify.annotations.NullMarked;
