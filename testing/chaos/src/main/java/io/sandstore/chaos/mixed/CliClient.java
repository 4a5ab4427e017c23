package io.sandstore.chaos.mixed;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;

/** The command line. Each call starts a JVM. */
record CliClient(Actor actor, Deployment deployment) implements Client.Posix, Client.Copies {

  @Override
  public String kind() {
    return "cli";
  }

  ByteString run(String... words) throws Exception {
    return run(ByteString.EMPTY, words);
  }

  private ByteString run(ByteString input, String... words) throws Exception {
    Path in = Files.write(deployment.directory.resolve("cli.in"), input.toByteArray());
    ProcessBuilder command = deployment.command(actor, words);
    command.command().add(Deployment.TIMEOUT_OPTION);
    Process process =
        deployment.start(command.redirectInput(in.toFile()).redirectError(errors().toFile()));
    ByteString output = ByteString.readFrom(process.getInputStream());
    if (process.waitFor() != 0) {
      throw Errors.parse(messages());
    }
    return output;
  }

  private Path errors() {
    return deployment.directory.resolve("cli.log");
  }

  /** Returns the standard error of the last call of any actor. */
  String messages() throws IOException {
    return Files.readString(errors());
  }

  @Override
  public ByteString read(String path) throws Exception {
    return run("cat", path);
  }

  @Override
  public List<String> list(String directory) throws Exception {
    return run("ls", directory).toStringUtf8().lines().map(line -> line.replace("/", "")).toList();
  }

  @Override
  public void put(String path, ByteString contents) throws Exception {
    run(contents, "put", "-", path);
  }

  @Override
  public void unlink(String path) throws Exception {
    run("rm", path);
  }

  @Override
  public void mkdir(String path) throws Exception {
    run("mkdir", path);
  }

  @Override
  public void rmdir(String path) throws Exception {
    run("rm", "-r", path);
  }

  @Override
  public void rename(String from, String to) throws Exception {
    run("mv", from, to);
  }

  @Override
  public void chmod(String path, int mode) throws Exception {
    run("chmod", Integer.toOctalString(mode), path);
  }

  @Override
  public void chown(String path, int uid, int gid) throws Exception {
    run("chown", uid + ":" + gid, path);
  }

  @Override
  public void touch(String path, Instant mtime) throws Exception {
    run("touch", "-m", "-d", mtime.toString(), path);
  }

  @Override
  public void link(String existing, String name) throws Exception {
    run("ln", existing, name);
  }

  @Override
  public void truncate(String path, int size) throws Exception {
    run("truncate", "-s", "" + size, path);
  }

  @Override
  public void snapshot(String directory, String name) throws Exception {
    run("snapshot", "create", directory, name);
  }

  @Override
  public String restore(String directory, String name) throws Exception {
    run("snapshot", "restore", directory, name);
    return messages();
  }

  @Override
  public void cloneTree(String source, String target) throws Exception {
    run("clone", source, target);
  }

  @Override
  public void promote(String clone) throws Exception {
    run("promote", clone);
  }
}
