package io.sandstore.chaos.mixed;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.DirectoryPage;
import io.sandstore.client.FileStat;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.Undo;
import io.sandstore.client.Workspaces;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.EnumSet;
import java.util.List;

/** The Java library, in the test's own process. */
record JavaClient(Actor actor, SandstoreClient library) implements Client.Xattrs, Client.Copies {

  @Override
  public String kind() {
    return "java";
  }

  @Override
  public ByteString read(String path) throws IOException {
    return ByteString.copyFrom(library.readAll(path));
  }

  @Override
  public List<String> list(String directory) throws IOException {
    return library.readdir(directory).stream().map(DirectoryPage.Entry::name).toList();
  }

  @Override
  public void put(String path, ByteString contents) throws IOException {
    try (SandFile file =
        library.open(
            path, EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT, OpenFlag.O_TRUNC), 0644)) {
      file.write(ByteBuffer.wrap(contents.toByteArray()));
    }
  }

  @Override
  public void write(String path, List<Write> writes) throws IOException {
    try (SandFile file = library.open(path, EnumSet.of(OpenFlag.O_WRONLY), 0)) {
      for (Write write : writes) {
        file.write(ByteBuffer.wrap(write.bytes().toByteArray()), write.offset());
      }
    }
  }

  @Override
  public void unlink(String path) throws IOException {
    library.unlink(path);
  }

  @Override
  public void mkdir(String path) throws IOException {
    library.mkdir(path, 0755);
  }

  @Override
  public void rmdir(String path) throws IOException {
    library.rmdir(path);
  }

  @Override
  public void rename(String from, String to) throws IOException {
    library.rename(from, to);
  }

  @Override
  public void chmod(String path, int mode) throws IOException {
    library.setattr(path, AttributeChange.NONE.withMode(mode));
  }

  @Override
  public void chown(String path, int uid, int gid) throws IOException {
    library.setattr(path, AttributeChange.NONE.withOwner(uid, gid));
  }

  @Override
  public void touch(String path, Instant mtime) throws IOException {
    library.setattr(path, AttributeChange.NONE.withMtime(mtime));
  }

  @Override
  public void link(String existing, String name) throws IOException {
    library.link(existing, name);
  }

  @Override
  public void truncate(String path, int size) throws IOException {
    library.truncate(path, size);
  }

  @Override
  public void setXattr(String path, String name, String value) throws IOException {
    library.xattrs(path).set(name, value.getBytes(UTF_8));
  }

  @Override
  public List<String> stat(String path) throws IOException {
    FileStat stat = library.stat(path);
    return List.of(Integer.toOctalString(stat.mode()), "" + stat.uid(), "" + stat.gid());
  }

  @Override
  public void snapshot(String directory, String name) throws IOException {
    new Snapshots(library).create(directory, name);
  }

  @Override
  public String restore(String directory, String name) throws IOException {
    return new Snapshots(library)
        .restore(directory, name, Undo.Mode.SNAPSHOT)
        .orElseThrow()
        .snapshot();
  }

  @Override
  public void cloneTree(String source, String target) throws IOException {
    new Workspaces(library).clone(source, target);
  }

  @Override
  public void promote(String clone) throws IOException {
    new Workspaces(library).promote(clone);
  }

  /** Creates a directory that everyone may write. */
  void mkdirShared(String path) throws IOException {
    mkdir(path);
    chmod(path, 0777);
  }

  void removeTree(String directory) throws IOException {
    for (DirectoryPage.Entry entry : library.readdir(directory)) {
      if (entry.stat().isDirectory()) {
        removeTree(directory + "/" + entry.name());
      } else {
        unlink(directory + "/" + entry.name());
      }
    }
    rmdir(directory);
  }
}
