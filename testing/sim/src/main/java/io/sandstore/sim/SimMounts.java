package io.sandstore.sim;

import io.sandstore.config.DiskSetting;
import io.sandstore.host.Disk;
import io.sandstore.host.DiskMissingException;
import io.sandstore.node.DiskSource;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;

/**
 * The devices of a simulated machine, and where they are mounted. A path without a device leads to
 * an empty directory, in which a node must never create anything.
 */
public final class SimMounts implements DiskSource {

  /** The data directory of every simulated node. */
  public static final String DATA = "/data";

  /** What the next start gets as {@code SANDSTORE_DISKS}. */
  public String setting = "";

  /** Supplies the figures of a file system at {@code blocks/}; its files stay in the data disk. */
  public Optional<Disk> atBlocks = Optional.empty();

  private final Random random;
  private final List<SimDisk> devices = new ArrayList<>();
  private final Map<String, SimDisk> mounted = new TreeMap<>();
  private final SimDisk below;

  public SimMounts(Random random) {
    this.random = random;
    this.below = new SimDisk(random);
  }

  /** Mounts a new, empty device. */
  public SimDisk plugIn(String path) {
    SimDisk device = new SimDisk(new Random(random.nextLong()));
    devices.add(device);
    mount(path, device);
    return device;
  }

  public void mount(String path, SimDisk device) {
    mounted.put(path, device);
  }

  /** Unmounts lazily: open files stay usable. Returns the device, if there was one. */
  public Optional<SimDisk> unmount(String path) {
    return Optional.ofNullable(mounted.remove(path));
  }

  public Optional<SimDisk> at(String path) {
    return Optional.ofNullable(mounted.get(path));
  }

  /** Exchanges what is mounted at two paths. */
  public void swap(String one, String other) {
    Optional<SimDisk> first = unmount(one);
    unmount(other).ifPresent(device -> mount(one, device));
    first.ifPresent(device -> mount(other, device));
  }

  public List<SimDisk> devices() {
    return List.copyOf(devices);
  }

  /** Returns the files that were created where a device was missing. */
  public List<String> writtenBelow() {
    return below.paths("");
  }

  @Override
  public List<DiskSetting> listed() {
    return DiskSetting.of(Map.of("SANDSTORE_DATA_DIR", DATA, DiskSetting.VARIABLE, setting));
  }

  @Override
  public Optional<Disk> blocksMount() {
    return atBlocks;
  }

  @Override
  public void requireMounted(String path) throws DiskMissingException {
    if (at(path).isEmpty()) {
      throw new DiskMissingException("no disk is mounted at " + path);
    }
  }

  /** Returns a disk that resolves its path at every call, as a real directory does. */
  @Override
  public Disk open(String path) {
    return (Disk)
        Proxy.newProxyInstance(
            Disk.class.getClassLoader(),
            new Class<?>[] {Disk.class},
            (_, method, arguments) -> {
              try {
                return method.invoke(at(path).orElse(below), arguments);
              } catch (InvocationTargetException e) {
                throw e.getCause();
              }
            });
  }
}
