package io.sandstore.client;

import io.sandstore.client.internal.io.ReadPieces;
import io.sandstore.client.nio.ProviderOperations;
import io.sandstore.host.Host;
import java.io.IOException;

/**
 * Gives java.nio.file programs access to a cluster through URIs of the form {@code
 * sand://host:port/path}, or {@code sand://host:port,host:port/path} with several seed nodes. A
 * file system opens automatically when its address is first used.
 */
public final class SandFileSystemProvider extends ProviderOperations {

  public SandFileSystemProvider() {
    super(null, Access::new);
  }

  /** Gives the provider's implementation the package-private parts of a client that it needs. */
  private static final class Access implements ProviderOperations.ClientAccess {
    private final SandstoreClient client;
    private final ReadPieces smallReadCache;

    Access(SandstoreClient client) {
      this.client = client;
      this.smallReadCache = new ReadPieces(client.cluster);
    }

    @Override
    public Host host() {
      return client.host;
    }

    @Override
    public String clusterId() {
      return client.clusterId();
    }

    @Override
    public void cacheSmallReads(SandFile file) {
      file.useSmallReadCache(smallReadCache);
    }

    @Override
    public SandDirectory openDirectory(SandDirectory parent, String path, boolean noFollow)
        throws IOException {
      return client.directory(client.metadata().lookupDirectory(parent.operand(path), noFollow));
    }
  }
}
