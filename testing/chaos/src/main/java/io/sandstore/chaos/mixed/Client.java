package io.sandstore.chaos.mixed;

import com.google.protobuf.ByteString;
import java.time.Instant;
import java.util.List;

/**
 * One actor's access to the cluster through one interface. Paths are those of the cluster, and a
 * rejected call throws {@code PosixException}. The nested types group the calls that only some
 * interfaces have.
 */
interface Client {

  Actor actor();

  String kind();

  default String label() {
    return actor() + " via " + kind();
  }

  ByteString read(String path) throws Exception;

  List<String> list(String directory) throws Exception;

  /** Creates or replaces a file: atomically, unless the client is {@link InPlace}. */
  void put(String path, ByteString contents) throws Exception;

  void unlink(String path) throws Exception;

  /** Has directories. */
  interface Names extends Client {
    void mkdir(String path) throws Exception;

    void rmdir(String path) throws Exception;

    void rename(String from, String to) throws Exception;
  }

  /** Changes inodes. */
  interface Posix extends Names {
    void chmod(String path, int mode) throws Exception;

    void chown(String path, int uid, int gid) throws Exception;

    void touch(String path, Instant mtime) throws Exception;

    void link(String existing, String name) throws Exception;

    void truncate(String path, int size) throws Exception;
  }

  /** Writes into existing files. */
  interface InPlace extends Posix {
    record Write(int offset, ByteString bytes) {
      int end() {
        return offset + bytes.size();
      }
    }

    /** Makes the writes in order, through one open file. */
    void write(String path, List<Write> writes) throws Exception;

    /** Returns the octal mode, the uid and the gid. */
    List<String> stat(String path) throws Exception;
  }

  /** Has extended attributes. */
  interface Xattrs extends InPlace {
    void setXattr(String path, String name, String value) throws Exception;
  }

  /** Has snapshots and clones. */
  interface Copies extends Client {
    void snapshot(String directory, String name) throws Exception;

    /** Returns the response as text. It names the snapshot that undoes the restore. */
    String restore(String directory, String name) throws Exception;

    void cloneTree(String source, String target) throws Exception;

    void promote(String clone) throws Exception;
  }
}
