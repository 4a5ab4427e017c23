package io.sandstore.deploy;

import io.sandstore.node.Node;

/**
 * Changes that the cluster tests make to a copy of the checkout. They match literal text, so {@link
 * CheckoutEditTest} checks in the gate that each still applies.
 */
enum CheckoutEdit {
  COMPILE_ERROR(Sources.NODE_COMMAND, "final class NodeCommand", "final clash NodeCommand"),
  CRASH_AT_START(
      Sources.NODE_COMMAND,
      "    AtomicReference<@Nullable Running> running =",
      """
          if (ApiServer.isThere()) {
            throw new IllegalStateException("planted by the test");
          }
          AtomicReference<@Nullable Running> running =\
      """),
  LISTING_THROWS(Sources.QUERIES, Sources.QUERY, Sources.QUERY + Sources.throwInListingIf("true")),
  LISTING_THROWS_IN_A_POD(
      Sources.QUERIES, Sources.QUERY, Sources.QUERY + Sources.throwInListingIf(Sources.IN_A_POD)),
  WRONG_SIZE_IN_A_POD(
      "server/namespace/src/main/java/io/sandstore/namespace/internal/table/Inode.java",
      ".setSize(size)",
      ".setSize(size == 5 && " + Sources.IN_A_POD + " ? 4 : size)"),
  STORES_NO_BLOCK_IN_A_POD(
      "server/blocks/src/main/java/io/sandstore/block/CommonBlockStore.java",
      "    if (!inProgress.add(id)) {",
      "    if (" + Sources.IN_A_POD + " || !inProgress.add(id)) {"),
  NEWER_VERSION(Sources.NODE, '"' + Node.VERSION + '"', '"' + Node.VERSION + "-newer\""),
  UNSCHEDULABLE_REQUESTS(
      "deploy/k8s/statefulset-sandstore.yaml",
      "requests: {cpu: 250m, memory: 640Mi}\n            limits: {cpu: \"2\", memory: 640Mi}",
      "requests: {cpu: \"900\", memory: 9000Gi}\n"
          + "            limits: {cpu: \"900\", memory: 9000Gi}"),
  CHANGED_SETTING("deploy/k8s/configmap.yaml", "SLOW_MS: \"1000\"", "SLOW_MS: \"1234\""),
  CHANGED_IMAGE("Dockerfile", "LABEL ", "LABEL io.sandstore.test=newer ");

  final String file;
  final String from;
  final String to;

  CheckoutEdit(String file, String from, String to) {
    this.file = file;
    this.from = from;
    this.to = to;
  }

  private static final class Sources {
    static final String NODE = "server/node/src/main/java/io/sandstore/node/Node.java";
    static final String NODE_COMMAND =
        "tools/cli/src/main/java/io/sandstore/cli/internal/admin/NodeCommand.java";
    static final String QUERIES =
        "server/namespace/src/main/java/io/sandstore/namespace/internal/query/Queries.java";
    static final String QUERY = "  public Answer answer(Ask ask) {\n";

    /** A bug under this condition passes the checks of the image's build. */
    static final String IN_A_POD = "System.getenv(\"KUBERNETES_SERVICE_HOST\") != null";

    static String throwInListingIf(String condition) {
      return "if (ask.getQuery().hasReadDirectory() && "
          + condition
          + ") { throw new IllegalStateException(\"planted by the test\"); }\n";
    }
  }
}
