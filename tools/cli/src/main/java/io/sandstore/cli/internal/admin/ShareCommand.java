package io.sandstore.cli.internal.admin;

import io.sandstore.cli.internal.connection.FileCommand;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Sharing;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command line of {@link Sharing}. */
@Command(
    description =
        "Let users or a group read a directory or bucket, with everything that is in it and is "
            + "added later. Entries with a private mode of their own stay private. For admins; an "
            + "owner can use chmod and chown.")
public final class ShareCommand extends FileCommand {

  @Parameters(index = "0", paramLabel = "DIR", description = "directory or bucket to share")
  String directory = "";

  @Parameters(index = "1..*", paramLabel = "USER", description = "users to share it with")
  List<String> users = new ArrayList<>();

  @Option(names = "--group", paramLabel = "NAME", description = "share it with a group instead")
  @Nullable String group;

  @Option(names = "--write", description = "also let them create, change and delete entries")
  boolean write;

  @Option(names = "--revoke", description = "stop sharing it with them")
  boolean revoke;

  @Override
  protected void run(SandstoreClient client) throws IOException {
    if (users.isEmpty() == (group == null)) {
      throw new IllegalArgumentException("name either users or one --group");
    }
    if (write && revoke) {
      throw new IllegalArgumentException(
          "--revoke ends all access; to end only writing, share it again without --write");
    }
    Sharing sharing = new Sharing(client);
    String path = absolute(directory);
    if (group != null && revoke) {
      sharing.endForGroup(path, group);
    } else if (group != null) {
      sharing.withGroup(path, group, write);
    }
    for (String user : users) {
      if (revoke) {
        sharing.endForUser(path, user);
      } else {
        sharing.withUser(path, user, write);
      }
    }
  }
}
