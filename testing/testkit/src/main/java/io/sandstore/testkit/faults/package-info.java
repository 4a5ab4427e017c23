/**
 * Faults for tests and benchmarks with real processes: links, disks, clocks and sleep. Linux only.
 */
package io.sandstore.testkit.faults;
