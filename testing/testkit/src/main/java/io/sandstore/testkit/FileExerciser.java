package io.sandstore.testkit;

import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.Random;

/**
 * Does to one file all that can be done to its bytes, in any order, and knows what they must be:
 * what fsx does, after its description.
 *
 * <p>Where the process that serves a mount may be killed, bytes may be lost since the last fsync:
 * then the next one must say so, and each byte must be one that was there since.
 */
public final class FileExerciser {

  /** The longest that the file becomes. */
  public static final int MOST = 256 << 10;

  private static final int MOST_AT_ONCE = 64 << 10;
  private static final int LATEST = 50;

  /** What may be lost is kept, so that there is an end to it. */
  private static final int UNSURE_MAX = 40;

  /** A file that is open to read and write. */
  public interface Exercised {

    void write(byte[] data, int at) throws IOException;

    /** As many bytes as there are, at most so many. */
    byte[] read(int at, int length) throws IOException;

    /** Cuts the file, which may be shorter. */
    void truncate(int length) throws IOException;

    /**
     * @param mode of fallocate(2)
     */
    void allocate(int mode, int at, int length) throws IOException;

    /** Copies from one place to another that does not overlap. */
    void copy(int from, int to, int length) throws IOException;

    /**
     * Writes by shared memory.
     *
     * @return what was there before; empty: this file has nothing of the kind
     */
    Optional<byte[]> map(byte[] data, int at) throws IOException;

    long size() throws IOException;

    /**
     * fsync(2).
     *
     * @return false if it says that something is lost
     */
    boolean force() throws IOException;

    void reopen() throws IOException;
  }

  private final Exercised file;
  private final Random random;
  private final boolean mayLose;

  private byte[] expected = new byte[MOST];
  private int size;

  /** What the file was since it was last forced, if it may have lost something since. */
  private final List<byte[]> since = new ArrayList<>();

  private final List<Integer> sizesSince = new ArrayList<>();
  private final Deque<String> latest = new ArrayDeque<>();
  private long done;
  private int losses;

  /**
   * @param file empty
   * @param mayLose what was not forced may be lost, if that is said
   */
  public FileExerciser(Exercised file, long seed, boolean mayLose) {
    this.file = file;
    this.random = new Random(seed);
    this.mayLose = mayLose;
    remember();
  }

  /** How often bytes were lost, and that was said. */
  public int losses() {
    return losses;
  }

  /** Operations that were done. */
  public long done() {
    return done;
  }

  /**
   * One more operation.
   *
   * @throws AssertionError if a byte is not what it must be
   */
  public void step() throws IOException {
    operate();
    done++;
    if (mayLose) {
      remember();
      if (since.size() > UNSURE_MAX) {
        force();
      }
    }
  }

  /** Forces the file, and compares all of it. */
  public void finish() throws IOException {
    force();
    byte[] all = file.read(0, MOST);
    int at = Arrays.mismatch(all, Arrays.copyOf(expected, size));
    check(at < 0, "at the end, behind a force: byte %d of %d (%d)", at, size, all.length);
  }

  private void check(boolean holds, String what, Object... values) {
    if (!holds) {
      throw new AssertionError(
          "operation %d: %s, after %s"
              .formatted(done, what.formatted(values), String.join(", ", latest)));
    }
  }

  /** For whoever has to find out what went wrong. */
  private void note(String what, int at, int length) {
    latest.addLast("%s %d+%d".formatted(what, at, length));
    if (latest.size() > LATEST) {
      latest.removeFirst();
    }
  }

  private void remember() {
    if (mayLose) {
      since.add(expected.clone());
      sizesSince.add(size);
    }
  }

  private void operate() throws IOException {
    int at = random.nextInt(MOST - 1);
    int length = 1 + random.nextInt(Math.min(MOST - at, MOST_AT_ONCE));
    if (mayLose) {
      sizesSince.add(at + length); // where the file ends if it was longer, and that is lost
    }
    switch (random.nextInt(16)) {
      case 0, 1, 2, 3 -> {
        byte[] data = bytes(length);
        note("write", at, length);
        file.write(data, at);
        wrote(data, at);
      }
      case 4, 5, 6 -> read(at, length);
      case 7 -> {
        if (at < size) {
          note("truncate", at, 0);
          file.truncate(at);
          Arrays.fill(expected, at, size, (byte) 0);
          size = at;
        }
      }
      case 8 -> {
        if (size > 0 && !mayLose) { // the kernel keeps pages of what was lost
          map(at % size, length);
        }
      }
      case 9 -> {
        note("hole", at, length);
        file.allocate(3, at, length); // which changes no size
        Arrays.fill(expected, at, at + length, (byte) 0);
      }
      case 10 -> {
        note("zeros", at, length);
        file.allocate(16, at, length);
        Arrays.fill(expected, at, at + length, (byte) 0);
        size = Math.max(size, at + length);
      }
      case 11 -> {
        note("allocate", at, length);
        file.allocate(0, at, length);
        size = Math.max(size, at + length);
      }
      case 12 -> copy(at, length);
      case 13 -> force();
      case 14 -> {
        force();
        file.reopen();
      }
      default -> {
        long now = file.size();
        if (now != size) {
          lost("the size is %d, not %d".formatted(now, size));
        }
      }
    }
  }

  private byte[] bytes(int length) {
    byte[] data = new byte[length];
    random.nextBytes(data);
    return data;
  }

  private void wrote(byte[] data, int at) {
    System.arraycopy(data, 0, expected, at, data.length);
    size = Math.max(size, at + data.length);
  }

  private void read(int at, int length) throws IOException {
    byte[] read = file.read(at, length);
    int there = Math.max(0, Math.min(length, size - at));
    byte[] right = Arrays.copyOfRange(expected, at, at + there);
    int first = Arrays.mismatch(read, right);
    if (first >= 0) {
      int last = Math.min(read.length, there) - 1;
      while (last > first && read[last] == right[last]) {
        last--;
      }
      lost(
          "of %d bytes from %d on %d came, those from %d to %d are wrong"
              .formatted(there, at, read.length, at + first, at + last));
    }
  }

  private void map(int at, int length) throws IOException {
    int part = Math.min(length, size - at);
    byte[] data = bytes(part);
    Optional<byte[]> before = file.map(data, at);
    if (before.isPresent()) {
      int wrong = Arrays.mismatch(before.get(), Arrays.copyOfRange(expected, at, at + part));
      check(wrong < 0, "byte %d of %d that are mapped from %d on", wrong, part, at);
      wrote(data, at);
    }
  }

  /** To another place of the same file, by the system. */
  private void copy(int at, int length) throws IOException {
    int to = random.nextInt(MOST);
    int part = Math.min(Math.min(length, size - at), MOST - to);
    if (part <= 0 || Math.abs(at - to) < part) {
      return;
    }
    force(); // what is copied must not be lost: nobody could say which bytes came along
    part = Math.min(part, size - at);
    if (part > 0) {
      note("copy to " + to + " from", at, part);
      file.copy(at, to, part);
      wrote(Arrays.copyOfRange(expected, at, at + part), to);
    }
  }

  private void force() throws IOException {
    note("force", 0, size);
    if (!file.force()) {
      learn();
    }
    since.clear();
    sizesSince.clear();
    remember();
  }

  /** Something is not what it was: then it is lost, and the next fsync says so. */
  private void lost(String what) throws IOException {
    check(mayLose, "%s", what);
    int before = losses;
    force();
    if (losses == before) {
      boolean right = Arrays.equals(file.read(0, MOST), Arrays.copyOf(expected, size));
      check(false, "%s, and nobody was told; read again it is %s", what, right ? "right" : "wrong");
    }
  }

  /** After a loss: each byte is one that was there since the last fsync. */
  private void learn() throws IOException {
    check(mayLose, "bytes are said to be lost");
    losses++;
    remember();
    byte[] now = file.read(0, MOST);
    check(sizesSince.contains(now.length), "the size is %d after a loss", now.length);
    byte[] all = Arrays.copyOf(now, MOST);
    for (int i = 0; i < MOST; i++) {
      int at = i;
      check(since.stream().anyMatch(then -> then[at] == all[at]), "byte %d was never there", at);
    }
    expected = all;
    size = now.length;
  }
}
