/** Profiles on file systems, measured in turns, and a report of what differs. */
@NullMarked
package io.sandstore.experiment;

import org.jspecify.annotations.NullMarked;
