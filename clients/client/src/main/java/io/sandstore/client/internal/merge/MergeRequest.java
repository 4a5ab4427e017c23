package io.sandstore.client.internal.merge;

import io.sandstore.client.MergeOptions;
import io.sandstore.client.SandstoreClient;
import java.io.IOException;

/** All that determines a plan, apart from the two trees. */
public record MergeRequest(
    SandstoreClient client,
    String workspace,
    String source,
    MergeOptions options,
    ChangeListing.Limits limits) {

  ChangeListing list(boolean sourceChanges) throws IOException {
    return ChangeListing.read(client, workspace, source, sourceChanges, limits);
  }
}
