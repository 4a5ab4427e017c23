package io.sandstore.host.internal;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.nio.charset.Charset;
import java.nio.file.FileSystemException;
import java.util.Arrays;

/**
 * Recognizes an errno in an exception. The JDK and RocksDB report only its strerror(3) text, which
 * depends on the C library and the user's language, so the same function supplies the text to find.
 */
public enum SystemError {
  ENOENT(2, "No such file or directory"),
  EIO(5, "Input/output error"),
  EACCES(13, "Permission denied"),
  ENFILE(23, "Too many open files in system"),
  EMFILE(24, "Too many open files"),
  ENOSPC(28, "No space left on device"),
  EPIPE(32, "Broken pipe"),
  EBADMSG(Platform.LINUX ? 74 : 94, "Bad message"),
  EUCLEAN(117, "Structure needs cleaning"),
  EDQUOT(Platform.LINUX ? 122 : 69, "Disk quota exceeded");

  private final int number;

  /** The C library falls back to this when it cannot load its translations. */
  private final String english;

  private final String local;

  SystemError(int number, String english) {
    this.number = number;
    this.english = english;
    this.local = strerror(number, english);
  }

  /** Loads the texts, which needs free file descriptors. */
  public static void load() {}

  public int number() {
    return number;
  }

  public boolean caused(Exception failure) {
    String text =
        failure instanceof FileSystemException file ? file.getReason() : failure.getMessage();
    return text != null && (text.contains(local) || text.contains(english));
  }

  public static boolean isAny(Exception failure, SystemError... errors) {
    return Arrays.stream(errors).anyMatch(error -> error.caused(failure));
  }

  /** Returns whether disk space, a disk quota or file descriptors have run out. */
  public static boolean isShortage(Exception failure) {
    return isAny(failure, ENOSPC, EDQUOT, EMFILE, ENFILE);
  }

  @SuppressWarnings("restricted")
  private static String strerror(int number, String fallback) {
    try {
      Linker linker = Linker.nativeLinker();
      MethodHandle strerror =
          linker.downcallHandle(
              linker.defaultLookup().findOrThrow("strerror"),
              FunctionDescriptor.of(ValueLayout.ADDRESS, ValueLayout.JAVA_INT));
      MemorySegment text = (MemorySegment) strerror.invokeExact(number);
      // getString accepts only the standard character sets.
      byte[] bytes =
          text.reinterpret(Integer.MAX_VALUE).getString(0, ISO_8859_1).getBytes(ISO_8859_1);
      return new String(bytes, Charset.forName(System.getProperty("native.encoding", ""), UTF_8));
    } catch (Throwable e) {
      return fallback; // Native access is denied.
    }
  }
}
