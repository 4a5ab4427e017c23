package io.sandstore.integration.mount;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;

/** A process that runs Python statements one at a time, and keeps its variables between them. */
public final class PythonProcess implements AutoCloseable {
  private static final String LOOP =
      """
      import errno, mmap, os, sqlite3, subprocess, sys
      from fcntl import *
      def rw(path): return os.open(path, os.O_RDWR | os.O_CREAT)
      def connect(path): return sqlite3.connect('file:' + path, uri=True, isolation_level=None)
      def count(db): return db.execute('select count(*) from t').fetchall()[0][0]
      def insert(db): db.execute('insert into t values (1)')
      A, B = sys.argv[1:]
      for line in sys.stdin:
          try:
              exec(line)
              print('ok')
          except OSError as e:
              print(errno.errorcode.get(e.errno, repr(e)))
          except Exception as e:
              print(repr(e))
      """;

  private final Process process;

  /** The statements find the two paths in {@code A} and {@code B}. */
  public PythonProcess(Path a, Path b) throws IOException {
    process =
        new ProcessBuilder("python3", "-uc", LOOP, a.toString(), b.toString())
            .redirectError(ProcessBuilder.Redirect.INHERIT)
            .start();
  }

  static boolean isAvailable() throws InterruptedException {
    try {
      return new ProcessBuilder("python3", "-c", "import sqlite3").start().waitFor() == 0;
    } catch (IOException e) {
      return false;
    }
  }

  /** Runs statements that must succeed. */
  public PythonProcess run(String... statements) throws IOException {
    return expect("ok", statements);
  }

  /** Runs statements that must each end with an errno's name, or with an exception's text. */
  PythonProcess expect(String outcome, String... statements) throws IOException {
    for (String statement : statements) {
      assertThat(outcome(statement)).as(statement).containsPattern("\\b(" + outcome + ")\\b");
    }
    return this;
  }

  /** Runs a statement, and returns "ok", an errno's name or an exception's text. */
  public String outcome(String statement) throws IOException {
    process.outputWriter().append(statement).append('\n').flush();
    return process.inputReader().readLine();
  }

  @Override
  public void close() {
    process.destroyForcibly();
  }
}
