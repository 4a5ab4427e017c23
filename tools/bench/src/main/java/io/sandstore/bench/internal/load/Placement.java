package io.sandstore.bench.internal.load;

import java.util.Map;

/**
 * Locates the nodes and their data on the machine that has the disk.
 *
 * @param home the directory that contains the mount point and the disk image
 * @param mount the substrate's mount point
 * @param device its name in /sys/class/block; empty if it has none
 * @param processes process IDs by node name
 */
public record Placement(String home, String mount, String device, Map<String, Long> processes) {}
