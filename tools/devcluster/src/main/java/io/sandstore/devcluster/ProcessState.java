package io.sandstore.devcluster;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.sandstore.host.internal.Platform;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Pattern;

/** The state of a process. {@link ProcessHandle#isAlive} is also true for a zombie. */
enum ProcessState {
  RUNNING,
  /** Killed, but it may still hold its ports and file locks. */
  EXITING,
  /** Gone, or a zombie that its parent has not reaped. */
  EXITED;

  private static final boolean HAS_PROC = Files.exists(Path.of("/proc/self/status"));

  /** A mask of pending signals with bit 8, SIGKILL, set. */
  private static final Pattern KILLED =
      Pattern.compile("(?m)^(Sig|Shd)Pnd:\\s+\\p{XDigit}*[13579bdf]\\p{XDigit}{2}$");

  static ProcessState of(ProcessHandle process) {
    if (!process.isAlive()) {
      return EXITED;
    }
    try {
      return usesProc() ? ofStatus(proc(process, "status")) : ofPs(ps(process, "stat="));
    } catch (IOException e) {
      return process.isAlive() ? RUNNING : EXITED;
    }
  }

  /** Parses Linux's /proc/PID/status. The first thread is a zombie before the others have ended. */
  static ProcessState ofStatus(String status) {
    if (status.contains("\nState:\tZ") || status.contains("\nState:\tX")) {
      return status.contains("\nThreads:\t1\n") ? EXITED : EXITING;
    }
    return KILLED.matcher(status).find() ? EXITING : RUNNING;
  }

  /** Parses the state column of BSD ps. */
  static ProcessState ofPs(String state) {
    if (state.startsWith("Z")) {
      return EXITED;
    }
    return state.contains("E") ? EXITING : RUNNING;
  }

  /** Returns the command line, which the JDK truncates on Linux. */
  static String commandLine(ProcessHandle process) {
    try {
      return usesProc() ? proc(process, "cmdline").replace('\0', ' ') : ps(process, "args=");
    } catch (IOException e) {
      return process.info().commandLine().orElse("");
    }
  }

  private static boolean usesProc() {
    return HAS_PROC && Platform.usesLinuxInterfaces();
  }

  private static String proc(ProcessHandle process, String file) throws IOException {
    return Files.readString(Path.of("/proc", Long.toString(process.pid()), file), ISO_8859_1);
  }

  private static String ps(ProcessHandle process, String column) throws IOException {
    Process ps =
        new ProcessBuilder("ps", "-ww", "-o", column, "-p", Long.toString(process.pid())).start();
    try (InputStream out = ps.getInputStream()) {
      return new String(out.readAllBytes(), ISO_8859_1).strip();
    }
  }
}
