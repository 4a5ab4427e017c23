package io.sandstore.mount;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WriteBack;
import io.sandstore.mount.internal.files.Owners;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongSupplier;

/** What serves a mount, for a test that is its kernel. */
public final class RequestServer {

  /** Takes an answer. */
  public interface Kernel {
    /**
     * @param error of Linux; 0: none
     */
    void answer(int error, ByteBuffer payload);
  }

  private static final class NoKernelCache implements KernelNotifier {
    @Override
    public boolean invalidateAttributes(long node) {
      return true;
    }

    @Override
    public void dropPages(long node, LongSupplier minimumSize) {}

    @Override
    public CompletableFuture<Void> dropEntry(long parent, String name) {
      return CompletableFuture.completedFuture(null);
    }
  }

  private final Operations operations;

  /**
   * @param writeBack null for a mount that defers only new files
   * @param memory for such a mount's pending changes
   */
  public RequestServer(SandstoreClient client, WriteBack.Storage writeBack, ByteBuffer memory)
      throws IOException {
    this.operations =
        new Operations(
            client,
            new FuseMount.Options("test", false, false, false, false),
            Privileges.SHOWN,
            Owners.UNMAPPED,
            writeBack == null
                ? new Durability.NewFiles(memory)
                : new Durability.WrittenBack(writeBack),
            new NodeIds(0),
            new NoKernelCache(),
            new ShownPlaces(ByteBuffer.allocate(ShownPlaces.BYTES)));
  }

  public void takeOver(Set<Long> unanswered) throws IOException {
    operations.takeOver(unanswered);
  }

  /** Carries out a request, which is bytes as of linux/fuse.h. */
  public void serve(byte[] bytes, Kernel kernel) throws IOException {
    FuseRequest request = FuseRequest.of(bytes);
    int error = 0;
    ByteBuffer payload = Replies.NOTHING;
    try {
      payload = operations.handle(request);
    } catch (IOException e) {
      error = FuseSession.number(e);
    }
    kernel.answer(error, payload);
    operations.answered(request);
  }
}
