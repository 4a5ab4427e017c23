/**
 * The metadata engine of {@code metadata = rocksdb}. Its files and threads bypass the simulator.
 */
@NullMarked
package io.sandstore.rocksdb;

import org.jspecify.annotations.NullMarked;
