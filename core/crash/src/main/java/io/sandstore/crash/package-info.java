/**
 * The model of a power loss ({@link io.sandstore.crash.FileTable}), which the simulator shares, and
 * a disk that loses power at every call, for the tests of the modules that store data.
 */
@NullMarked
package io.sandstore.crash;

import org.jspecify.annotations.NullMarked;
