package io.sandstore.compare;

import io.sandstore.bench.Bench;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Set;

/** A store that programs see as a directory: all of them get the same system calls. */
abstract class DirectoryContender implements Contender {

  static final int COPIES = 3;

  private Optional<Rig> rig = Optional.empty();
  private Optional<Path> mounted = Optional.empty();

  /** Starts the store, and returns the directory that it is. */
  abstract Path mount(Rig rig) throws IOException, InterruptedException;

  @Override
  public final Set<Bench.Phase> phases() {
    return DirectorySubject.PHASES;
  }

  @Override
  public final void start(Path directory) throws IOException, InterruptedException {
    rig = Optional.of(new Rig(directory));
    mounted = Optional.of(mount(rig.get()));
  }

  @Override
  public final Bench.Subject connect(int blockBytes) throws IOException {
    return new DirectorySubject(mounted.orElseThrow(), blockBytes);
  }

  @Override
  public final void close() {
    rig.ifPresent(Rig::close);
  }
}
