package io.sandstore.sim.mount;

import io.sandstore.sim.SimulatedKernel;
import io.sandstore.testkit.FileExerciser;
import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;

/** Repeats a call with a new descriptor after EIO, and reports that loss with the next fsync. */
final class ReopeningFile implements FileExerciser.Exercised {

  private SimulatedKernel.File file;
  private boolean lost;

  ReopeningFile(SimulatedKernel.File file) {
    this.file = file;
  }

  private interface Call {
    void run() throws IOException;
  }

  private void run(Call call) throws IOException {
    for (int attempt = 1; ; attempt++) {
      try {
        call.run();
        return;
      } catch (IOException e) {
        if (attempt == 10 || !e.getMessage().endsWith("error 5")) {
          throw e;
        }
        replace();
      }
    }
  }

  private void replace() throws IOException {
    lost = true;
    file.leave();
    file = file.again();
  }

  @Override
  public void write(byte[] data, int at) throws IOException {
    run(() -> file.write(data, at));
  }

  @Override
  public byte[] read(int at, int length) throws IOException {
    AtomicReference<byte[]> read = new AtomicReference<>();
    run(() -> read.set(file.read(at, length)));
    return read.get();
  }

  @Override
  public void truncate(int length) throws IOException {
    run(() -> file.truncate(length));
  }

  @Override
  public void allocate(int mode, int at, int length) throws IOException {
    run(() -> file.allocate(mode, at, length));
  }

  @Override
  public void copy(int from, int to, int length) throws IOException {
    file.copy(from, to, length);
  }

  @Override
  public Optional<byte[]> map(byte[] data, int at) {
    return file.map(data, at);
  }

  @Override
  public long size() throws IOException {
    return file.size();
  }

  @Override
  public boolean force() throws IOException {
    while (!file.force()) {
      replace();
    }
    boolean intact = !lost;
    lost = false;
    return intact;
  }

  @Override
  public void reopen() throws IOException {
    file.reopen();
  }
}
