package io.sandstore.cli.internal.output;

import io.sandstore.host.ClassLocation;
import io.sandstore.node.Node;
import java.io.IOException;
import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;
import picocli.CommandLine.IVersionProvider;

/**
 * Supplies {@code --version}: the release, and the commit that the build recorded in lib/commit.
 */
public final class Version implements IVersionProvider {

  @Override
  public String[] getVersion() throws IOException, URISyntaxException {
    Path code = ClassLocation.of(Version.class);
    Path file = code.resolveSibling(Files.isDirectory(code) ? "lib/commit" : "commit");
    String commit = Files.exists(file) ? Files.readString(file).strip() : "unknown";
    return new String[] {"sandstore %s (commit %s)".formatted(Node.VERSION, commit)};
  }
}
