package io.sandstore.s3.internal.store;

import io.sandstore.host.internal.IoCall;
import io.sandstore.host.internal.IoTask;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.EnumSet;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;

/** A set of errors that a caller expects, usually because of a concurrent change. */
public record Errnos(Predicate<IOException> expected) {

  /** The errors of a path that leads nowhere. */
  public static final Errnos MISSING = of(Errno.ENOENT, Errno.ENOTDIR, Errno.ELOOP);

  /** The errors of opening a path that leads to no regular file. */
  public static final Errnos NO_FILE = MISSING.or(Errno.EISDIR, Errno.ENXIO);

  public static Errnos of(Errno first, Errno... others) {
    Set<Errno> errnos = EnumSet.of(first, others);
    return new Errnos(e -> e instanceof PosixException posix && errnos.contains(posix.errno()));
  }

  public static Errnos of(S3Error error) {
    return new Errnos(e -> e instanceof S3Exception s3 && s3.error() == error);
  }

  public Errnos or(Errno first, Errno... others) {
    return new Errnos(expected.or(of(first, others).expected));
  }

  public boolean has(IOException e) {
    return expected.test(e);
  }

  /** Runs an action. Returns false if it fails with one of these errors, and throws any other. */
  public boolean tolerate(IoTask task) throws IOException {
    return get(task.asCall()).isPresent();
  }

  /** Returns the result of a lookup, or empty if it fails with one of these errors. */
  <T> Optional<T> find(IoCall<Optional<T>> lookup) throws IOException {
    try {
      return lookup.run();
    } catch (IOException e) {
      if (!has(e)) {
        throw e;
      }
      return Optional.empty();
    }
  }

  /** Like {@link #find}, for a call that always has a result. */
  public <T> Optional<T> get(IoCall<T> call) throws IOException {
    return find(() -> Optional.of(call.run()));
  }
}
