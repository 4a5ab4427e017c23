package io.sandstore.experiment;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The disks of each node, from a substrate's keys {@code disks} and {@code emulate}. */
record Layout(List<Layout.Entry> entries) {

  private static final int DISKS_MAX = 16;
  private static final String CLASS = "([a-z][a-z0-9-]{0,31})";
  private static final Pattern ENTRY = Pattern.compile(CLASS + "(?:\\h*=\\h*(data|/.*))?");
  private static final Pattern SPEED =
      Pattern.compile(
          CLASS + "\\h*=\\h*([1-9][0-9]{0,4})\\h*MB/s\\h+([0-9]{1,3}(?:\\.[0-9]{1,3})?)\\h*ms");

  /**
   * An emulated device.
   *
   * @param micros of each flush, and of each read that does not continue the previous one
   */
  record Speed(int megabytesPerSecond, long micros) {}

  /**
   * One disk.
   *
   * @param name {@code data} for the one that has the log, or else {@code disk-0} and so on
   * @param directory for its images; empty for that of the substrate
   */
  record Entry(String name, String diskClass, String directory, Optional<Speed> speed) {
    boolean isData() {
      return name.equals("data");
    }
  }

  /**
   * @throws IllegalArgumentException with the key and the entry that is wrong
   */
  static Layout parse(String disks, String emulate) {
    Map<String, Speed> speeds = speeds(emulate);
    List<Entry> entries = new ArrayList<>();
    int count = 0;
    for (String text : items(disks)) {
      Matcher entry = ENTRY.matcher(text);
      if (!entry.matches() || entry.group(1).equals("data")) {
        throw new IllegalArgumentException(
            "each of disks must be CLASS, CLASS=/DIR or CLASS=data, not '%s'".formatted(text));
      }
      String place = entry.group(2) == null ? "" : entry.group(2);
      Optional<Speed> speed = Optional.ofNullable(speeds.get(entry.group(1)));
      entries.add(
          place.equals("data")
              ? new Entry(place, entry.group(1), "", speed)
              : new Entry("disk-" + count++, entry.group(1), place, speed));
    }
    if (entries.size() > Math.min(DISKS_MAX, count + 1)) {
      throw new IllegalArgumentException(
          "disks can list up to %d disks, and data only once".formatted(DISKS_MAX));
    }
    for (String diskClass : speeds.keySet()) {
      if (entries.stream().noneMatch(entry -> entry.diskClass.equals(diskClass))) {
        throw new IllegalArgumentException(
            "emulate has the class '%s', which disks does not list".formatted(diskClass));
      }
    }
    return new Layout(List.copyOf(entries));
  }

  private static Map<String, Speed> speeds(String emulate) {
    Map<String, Speed> speeds = new HashMap<>();
    for (String text : items(emulate)) {
      Matcher speed = SPEED.matcher(text);
      if (!speed.matches() || speeds.containsKey(speed.group(1))) {
        throw new IllegalArgumentException(
            "emulate must give each class once, as in hdd=150 MB/s 8 ms, not '%s'".formatted(text));
      }
      long micros = Math.round(Double.parseDouble(speed.group(3)) * 1000);
      speeds.put(speed.group(1), new Speed(Integer.parseInt(speed.group(2)), micros));
    }
    return speeds;
  }

  private static List<String> items(String list) {
    return list.isBlank() ? List.of() : Stream.of(list.split(",", -1)).map(String::strip).toList();
  }

  boolean isEmpty() {
    return entries.isEmpty();
  }

  boolean isEmulated() {
    return entries.stream().anyMatch(entry -> entry.speed.isPresent());
  }

  /** Returns a list of {@code CLASS=data} and {@code CLASS=PLACE}, as the nodes' tools take it. */
  String list(Function<Entry, String> place) {
    return entries.stream()
        .map(entry -> entry.diskClass + "=" + (entry.isData() ? entry.name : place.apply(entry)))
        .collect(Collectors.joining(","));
  }
}
