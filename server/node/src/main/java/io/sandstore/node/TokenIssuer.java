package io.sandstore.node;

import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;

/** Somebody beside the cluster who gives out tokens, and says whose they are. */
@FunctionalInterface
public interface TokenIssuer {

  TokenIssuer NOBODY =
      token -> {
        throw new PosixException(
            Errno.EACCES, "invalid token: create one with 'sandstore token add'");
      };

  /**
   * The name of the user that it stands for, whom the cluster may know or not.
   *
   * @throws PosixException EACCES if it is not believed, EAGAIN if the issuer was not asked
   * @throws IOException if it is away
   */
  String userOf(String token) throws IOException, InterruptedException;
}
