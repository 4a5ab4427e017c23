package io.sandstore.client.internal.commit;

import io.sandstore.client.FileStat;
import io.sandstore.host.Deadline;
import io.sandstore.wire.Command;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.Lookup;
import io.sandstore.wire.Outcome;
import java.io.IOException;
import java.util.Optional;

/** Sends requests with the credentials of one identity. */
public interface Requester {

  /** Returns empty if requests carry no credentials. */
  Optional<Credentials> credentials();

  FileStat lookup(Lookup.Builder op) throws IOException;

  /** Applies a command exactly once, after the changes that write-back has completed locally. */
  Outcome mutate(Command.Builder command) throws IOException;

  /** As {@link #mutate}, but bypasses write-back. */
  Outcome commit(Command.Builder command, Deadline deadline) throws IOException;
}
