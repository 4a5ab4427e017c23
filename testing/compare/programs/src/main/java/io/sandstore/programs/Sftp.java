package io.sandstore.programs;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.sshd.common.file.virtualfs.VirtualFileSystemFactory;
import org.apache.sshd.server.SshServer;
import org.apache.sshd.server.config.keys.AuthorizedKeysAuthenticator;
import org.apache.sshd.server.keyprovider.SimpleGeneratorHostKeyProvider;
import org.apache.sshd.sftp.server.SftpSubsystemFactory;

/** MINA SSHD's SFTP server on the directory, and OpenSSH's client that uses it. */
final class Sftp implements Program {

  private static final int SECONDS_MAX = 300;

  private final int files;

  Sftp(int files) {
    this.files = files;
  }

  @Override
  public String name() {
    return "MINA SSHD, OpenSSH's sftp";
  }

  @Override
  public void run(Path directory, Findings findings) throws Exception {
    Path here = Files.createTempDirectory("sandstore-sftp");
    try {
      Path tree = Trees.make(here.resolve("tree"), files);
      Path key = here.resolve("key");
      run(here, "", "ssh-keygen", "-q", "-t", "ecdsa", "-N", "", "-f", key.toString());
      try (SshServer server = SshServer.setUpDefaultServer()) {
        server.setHost("127.0.0.1");
        server.setKeyPairProvider(new SimpleGeneratorHostKeyProvider());
        server.setPublickeyAuthenticator(new AuthorizedKeysAuthenticator(here.resolve("key.pub")));
        server.setSubsystemFactories(List.of(new SftpSubsystemFactory()));
        server.setFileSystemFactory(new VirtualFileSystemFactory(directory));
        server.start();
        findings.part(
            "put %,d files".formatted(files),
            () -> {
              sftp(server, here, "put -r tree");
              return Trees.describe(directory.resolve("tree")).equals(Trees.describe(tree));
            });
        findings.part(
            "get them",
            () -> {
              sftp(server, here, "get -r tree back");
              return Trees.describe(here.resolve("back")).equals(Trees.describe(tree));
            });
        findings.part(
            "rename, chmod, ln, rm, ls",
            () -> {
              String said =
                  sftp(
                      server,
                      here,
                      "mkdir more",
                      "rename tree/large more/big",
                      "chmod 600 more/big",
                      "symlink big more/link",
                      "ln more/big more/second",
                      "rm tree/d1/*/*",
                      "-rmdir tree",
                      "ls -1 more",
                      "ls -1 tree");
              String mode =
                  PosixFilePermissions.toString(
                      Files.getPosixFilePermissions(directory.resolve("more/big")));
              return "%s %s %s"
                  .formatted(
                      said.replaceAll("\\s+", " "),
                      mode,
                      Files.readSymbolicLink(directory.resolve("more/link")));
            });
      }
    } finally {
      Trees.remove(here);
    }
  }

  private static String sftp(SshServer server, Path here, String... commands) throws Exception {
    return run(
        here,
        String.join("\n", commands) + "\n",
        "sftp",
        "-q",
        "-F",
        "/dev/null",
        "-i",
        here.resolve("key").toString(),
        "-o",
        "StrictHostKeyChecking=no",
        "-o",
        "UserKnownHostsFile=/dev/null",
        "-P",
        Integer.toString(server.getPort()),
        "-b",
        "-",
        "somebody@127.0.0.1");
  }

  private static String run(Path here, String input, String... command) throws Exception {
    Path said = Files.createTempFile(here, "said", "");
    Path asked = Files.writeString(Files.createTempFile(here, "asked", ""), input);
    try {
      Process process =
          new ProcessBuilder(new ArrayList<>(List.of(command)))
              .directory(here.toFile())
              .redirectInput(asked.toFile())
              .redirectErrorStream(true)
              .redirectOutput(said.toFile())
              .start();
      if (!process.waitFor(SECONDS_MAX, TimeUnit.SECONDS)) {
        process.destroyForcibly();
        throw new IOException(command[0] + " does not end");
      }
      String text = Files.readString(said, StandardCharsets.UTF_8);
      if (process.exitValue() != 0) {
        throw new IOException(
            "%s ended with %d: %s".formatted(command[0], process.exitValue(), text));
      }
      return text;
    } finally {
      Files.delete(said);
      Files.delete(asked);
    }
  }
}
