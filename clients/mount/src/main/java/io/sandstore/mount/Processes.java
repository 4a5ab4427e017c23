package io.sandstore.mount;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/** Finds the process behind a request in /proc. Results are cached for a second. Thread-safe. */
final class Processes {
  private static final int CACHED_MAX = 1024;
  private static final long CACHED_NANOS = 1_000_000_000;
  private static final int ANCESTORS_MAX = 32;
  private static final int KERNEL_THREADS_PARENT = 2;

  private static final class Task {
    final long readNanos = System.nanoTime();
    final String name;
    final int process;
    final int parent;
    final boolean exited;
    final boolean nfsServer;
    volatile @Nullable Set<Long> openInodes;

    Task(String name, int process, int parent, boolean exited, boolean nfsServer) {
      this.name = name;
      this.nfsServer = nfsServer;
      this.exited = exited;
      this.process = process;
      this.parent = parent;
    }
  }

  private final Map<Integer, Task> tasks = new ConcurrentHashMap<>();

  /** Returns a thread's process. All threads outside this PID namespace count as process 0. */
  int of(int thread) {
    return task(thread).process;
  }

  /** Returns the first 15 bytes of a process's name. */
  String name(int process) {
    byte[] bytes = task(process).name.getBytes(StandardCharsets.ISO_8859_1);
    return new String(bytes, StandardCharsets.UTF_8);
  }

  /** Returns true for a thread of the kernel's NFS server. */
  boolean isNfsServer(int thread) {
    return task(thread).nfsServer;
  }

  /** Any program can take the name, but only the kernel's threads and zombies have no memory. */
  private static boolean isNfsServer(List<String> status) {
    return status.contains("Name:\tnfsd")
        && field(status, "PPid:", 0) == KERNEL_THREADS_PARENT
        && status.stream().noneMatch(line -> line.startsWith("VmSize:"));
  }

  boolean hasExited(int process) {
    return process != 0 && task(process).exited;
  }

  /** Returns the nearest {@value #ANCESTORS_MAX} ancestors. */
  List<Integer> ancestors(int process) {
    List<Integer> all = new ArrayList<>();
    for (int at = task(process).parent;
        at != 0 && all.size() < ANCESTORS_MAX;
        at = task(at).parent) {
      all.add(at);
    }
    return all;
  }

  /**
   * Returns the inode numbers of a process's descriptors, without a request to their file system.
   */
  Set<Long> openInodes(int process) {
    Task task = task(process);
    Set<Long> inodes = task.openInodes;
    if (inodes == null) {
      inodes = new HashSet<>();
      try (DirectoryStream<Path> descriptors =
          Files.newDirectoryStream(Path.of("/proc/" + process + "/fd"))) {
        for (Path descriptor : descriptors) {
          if (isFile(descriptor)) {
            inodes.add(field(lines(process + "/fdinfo/" + descriptor.getFileName()), "ino:", 0));
          }
        }
      } catch (IOException | DirectoryIteratorException e) {
        // It has exited, or belongs to another user.
      }
      task.openInodes = inodes;
    }
    return inodes;
  }

  /** Devices and pipes have small inode numbers, like the first files of a cluster. */
  private static boolean isFile(Path descriptor) {
    try {
      Path target = Files.readSymbolicLink(descriptor);
      return target.isAbsolute() && (!target.startsWith("/dev") || target.startsWith("/dev/shm"));
    } catch (IOException closed) {
      return false;
    }
  }

  private Task task(int thread) {
    Task task = tasks.get(thread);
    if (task == null || System.nanoTime() - task.readNanos > CACHED_NANOS) {
      if (tasks.size() >= CACHED_MAX) {
        tasks.clear();
      }
      List<String> status = lines(thread + "/status");
      task =
          new Task(
              status.isEmpty() ? "?" : status.getFirst().replaceFirst("^Name:\t", ""),
              (int) field(status, "Tgid:", thread),
              (int) field(status, "PPid:", 0),
              status.isEmpty(),
              isNfsServer(status));
      tasks.put(thread, task);
    }
    return task;
  }

  private static List<String> lines(String path) {
    try {
      return List.of(
          Files.readString(Path.of("/proc", path), StandardCharsets.ISO_8859_1).split("\n", -1));
    } catch (IOException gone) {
      return List.of();
    }
  }

  private static long field(List<String> lines, String name, long otherwise) {
    for (String line : lines) {
      if (line.startsWith(name)) {
        return Long.parseUnsignedLong(line.substring(name.length()).strip());
      }
    }
    return otherwise;
  }
}
