package io.sandstore.s3;

import io.sandstore.client.FileStat;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WholeFiles;
import io.sandstore.client.WholeFiles.Condition;
import io.sandstore.client.WholeFiles.Described;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/**
 * Objects as files. Everything that is done to one is one command of the cluster: any number of
 * gateways and mounts may do it at the same time.
 *
 * <p>An object whose name a directory has lies beside it ({@link KeyNames}). Where both are there,
 * the one with the plain name is the object: files move to the other name and never back.
 */
final class ObjectStore {

  /** Others may be in the way again and again, but not for ever. */
  private static final int ATTEMPTS_MAX = 200;

  /** Beside the buckets, none of which can have this name. */
  private static final String SCRATCH = ".s3-uploads";

  private static final int FILE_MODE = 0644;
  private static final int DIRECTORY_MODE = 0755;

  private final SandstoreClient client;
  private final WholeFiles files;
  private final String root;
  private final String scratch;

  /**
   * @param root directory of the buckets
   */
  ObjectStore(SandstoreClient client, String root) {
    this(client, root, (root.equals("/") ? "/" : root + "/") + SCRATCH);
  }

  /**
   * @param scratch directory for what is no object yet
   */
  ObjectStore(SandstoreClient client, String root, String scratch) {
    this.scratch = scratch;
    this.client = client;
    this.files = new WholeFiles(client);
    this.root = root.equals("/") ? "" : root;
  }

  SandstoreClient client() {
    return client;
  }

  WholeFiles files() {
    return files;
  }

  String root() {
    return root.isEmpty() ? "/" : root;
  }

  String scratch() {
    return scratch;
  }

  /** What is in it is not for those whom its bucket would keep out, also by its number. */
  void makeScratch() throws IOException {
    mkdirIfMissing(scratch, 0700);
  }

  void mkdirIfMissing(String path, int mode) throws IOException {
    try {
      client.mkdir(path, mode);
    } catch (PosixException e) {
      if (e.errno() != Errno.EEXIST) {
        throw e;
      }
    }
  }

  String path(String bucket) {
    return root + "/" + bucket;
  }

  private String path(String bucket, List<String> names) {
    return path(bucket) + "/" + String.join("/", names);
  }

  void requireBucket(String bucket) throws IOException {
    if (files.find(path(bucket)).filter(found -> found.stat().isDirectory()).isEmpty()) {
      throw S3Error.NO_SUCH_BUCKET.with("bucket " + bucket + " does not exist");
    }
  }

  // --- Reading ---

  Optional<StoredObject> find(String bucket, String key) throws IOException {
    ObjectName name = ObjectName.of(key);
    for (List<String> names : List.of(name.path(), name.beside())) {
      String path = path(bucket, names);
      Optional<Described> found = files.find(path, Attributes.ALL);
      if (found.isPresent() && found.get().stat().isFile()) {
        return Optional.of(
            new StoredObject(path, found.get().stat(), Attributes.of(found.get().xattrs())));
      }
    }
    return Optional.empty();
  }

  StoredObject require(String bucket, String key) throws IOException {
    Optional<StoredObject> found = find(bucket, key);
    if (found.isEmpty()) {
      throw missing(bucket, key);
    }
    return found.get();
  }

  private S3Exception missing(String bucket, String key) throws IOException {
    requireBucket(bucket);
    return S3Error.NO_SUCH_KEY.with("object " + key + " does not exist");
  }

  /** An object and its bytes as they were at one moment. */
  record OpenObject(StoredObject object, SandFile file) implements AutoCloseable {
    @Override
    public void close() throws IOException {
      file.close();
    }
  }

  /** Opens it to read. */
  OpenObject open(String bucket, String key) throws IOException {
    ObjectName name = ObjectName.of(key);
    for (List<String> names : List.of(name.path(), name.beside())) {
      String path = path(bucket, names);
      try {
        WholeFiles.Opened opened = files.open(path, Attributes.ALL);
        FileStat stat = opened.file().statWhenOpened();
        return new OpenObject(
            new StoredObject(path, stat, Attributes.of(opened.xattrs())), opened.file());
      } catch (PosixException e) {
        if (!isMissing(e) && e.errno() != Errno.EISDIR && e.errno() != Errno.ENXIO) {
          throw e;
        }
      }
    }
    throw missing(bucket, key);
  }

  private static boolean isMissing(PosixException e) {
    return e.errno() == Errno.ENOENT || e.errno() == Errno.ENOTDIR;
  }

  // --- Writing ---

  /** A file without a name, whose bytes become an object. */
  SandFile unnamed() throws IOException {
    try {
      return client.createUnnamed(scratch, FILE_MODE);
    } catch (PosixException e) {
      if (e.errno() != Errno.ENOENT) {
        throw e;
      }
      makeScratch();
      return client.createUnnamed(scratch, FILE_MODE);
    }
  }

  /** Something that can be given a name, in one command. */
  private interface Draft {
    FileStat publish(String path, Condition condition) throws IOException;
  }

  StoredObject put(
      String bucket, String key, byte[] bytes, Attributes attributes, Conditions conditions)
      throws IOException {
    return publish(
        bucket,
        key,
        attributes,
        conditions,
        (path, condition) -> files.publish(path, bytes, FILE_MODE, attributes.xattrs(), condition));
  }

  StoredObject put(
      String bucket, String key, SandFile file, Attributes attributes, Conditions conditions)
      throws IOException {
    return publish(
        bucket,
        key,
        attributes,
        conditions,
        (path, condition) -> files.publish(file, path, attributes.xattrs(), condition));
  }

  private StoredObject publish(
      String bucket, String key, Attributes attributes, Conditions conditions, Draft draft)
      throws IOException {
    ObjectName name = ObjectName.of(key);
    String path = path(bucket, name.path());
    for (int attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      Condition condition = WholeFiles.ANYTHING;
      if (!conditions.isEmptyForWrites()) {
        Optional<StoredObject> now = find(bucket, key);
        conditions.requireToWrite(now);
        path = now.map(StoredObject::path).orElse(path);
        condition =
            now.<Condition>map(object -> new Condition.Unchanged(object.file()))
                .orElse(WholeFiles.NOTHING);
      }
      try {
        return new StoredObject(path, draft.publish(path, condition), attributes);
      } catch (PosixException e) {
        switch (e.errno()) {
          case EISDIR -> path = path(bucket, name.beside());
          case ENOENT, ENOTDIR -> {
            requireBucket(bucket);
            makeDirectories(path(bucket), parents(path, bucket));
          }
          case EEXIST -> {} // it is another one by now: judged anew
          default -> throw e;
        }
      }
    }
    throw S3Error.CONFLICT.with("the object is being modified concurrently: retry the request");
  }

  private List<String> parents(String path, String bucket) {
    List<String> names = List.of(path.substring(path(bucket).length() + 1).split("/", -1));
    return names.subList(0, names.size() - 1);
  }

  /** Makes what is missing of a chain of directories; objects in its way go beside it. */
  private void makeDirectories(String above, List<String> names) throws IOException {
    int known = names.size();
    while (known > 0 && !isDirectory(above + "/" + String.join("/", names.subList(0, known)))) {
      known--;
    }
    for (int i = known; i < names.size(); i++) {
      String parent = String.join("/", names.subList(0, i));
      String directory = parent.isEmpty() ? above : above + "/" + parent;
      try {
        client.mkdir(directory + "/" + names.get(i), DIRECTORY_MODE);
      } catch (PosixException e) {
        if (e.errno() == Errno.EEXIST) {
          moveBeside(directory, names.get(i));
        } else if (!isMissing(e)) {
          throw e;
        }
        return; // something else is there than before: whoever needs the directories asks again
      }
    }
  }

  private boolean isDirectory(String path) throws IOException {
    return files.find(path).filter(found -> found.stat().isDirectory()).isPresent();
  }

  /**
   * Gives an object its other name first: whoever looks for it finds it all the time. What gets
   * that name is what has the plain one at that moment, not what had it when this began: others may
   * have moved it meanwhile, and put a newer one in its place.
   */
  private void moveBeside(String directory, String name) throws IOException {
    String path = directory + "/" + name;
    List<String> names = KeyNames.besideDirectory(name);
    String beside = directory + "/" + String.join("/", names);
    Optional<Described> older = files.find(beside);
    Optional<FileStat> found = named(path);
    if (found.isEmpty() || found.get().isDirectory()) {
      return;
    }
    if (!found.get().isFile()) {
      throw S3Error.CONFLICT.with(
          "a prefix of the key is a symbolic link or a special file, not a directory");
    }
    makeDirectories(directory, names.subList(0, names.size() - 1));
    try {
      if (older.isPresent() && older.get().stat().inode() != found.get().inode()) {
        files.unlink(beside, new Condition.Unchanged(older.get().stat())); // the plain one counts
      }
      client.link(path, beside);
    } catch (PosixException e) {
      if (!isOvertaken(e)) {
        throw e;
      }
    }
    try {
      if (isNamed(beside, found.get())) {
        files.unlink(path, new Condition.Unchanged(found.get()));
      }
    } catch (PosixException e) {
      if (!isOvertaken(e)) {
        throw e;
      }
    }
  }

  /** It is another one by now, or a directory, or moved by somebody else. */
  private static boolean isOvertaken(PosixException e) {
    return isMissing(e)
        || e.errno() == Errno.EEXIST
        || e.errno() == Errno.EPERM
        || e.errno() == Errno.EISDIR;
  }

  /** What has a name, be it a link. */
  private Optional<FileStat> named(String path) throws IOException {
    try {
      return Optional.of(client.lstat(path));
    } catch (PosixException e) {
      if (isMissing(e)) {
        return Optional.empty();
      }
      throw e;
    }
  }

  private boolean isNamed(String path, FileStat file) throws IOException {
    return named(path).filter(found -> found.inode() == file.inode()).isPresent();
  }

  // --- Removing ---

  /** Removes an object, if it is there, and the directories that become empty. */
  void delete(String bucket, String key, Conditions conditions) throws IOException {
    ObjectName name = ObjectName.of(key);
    for (int attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      Optional<StoredObject> now = find(bucket, key);
      if (now.isEmpty()) {
        requireBucket(bucket);
        if (!conditions.match().isEmpty()) {
          conditions.requireToWrite(now);
        }
        return;
      }
      conditions.requireToWrite(now);
      try {
        String beside = path(bucket, name.beside());
        Optional<Described> older =
            now.get().path().equals(beside) ? Optional.empty() : files.find(beside);
        if (older.isPresent()) { // which must not come back
          files.unlink(beside, new Condition.Unchanged(older.get().stat()));
        }
        files.unlink(now.get().path(), new Condition.Unchanged(now.get().file()));
        if (isNamed(beside, now.get().file())) {
          continue; // somebody who needs a directory gave it that name meanwhile
        }
        removeEmpty(bucket, parents(now.get().path(), bucket));
        return;
      } catch (PosixException e) {
        if (!isMissing(e) && e.errno() != Errno.EEXIST) {
          throw e;
        }
        Optional<FileStat> link = named(now.get().path()).filter(FileStat::isSymlink);
        if (link
            .isPresent()) { // somebody who has the cluster mounted made it: it goes, not its file
          files.unlink(now.get().path(), new Condition.Unchanged(link.get()));
          return;
        }
      }
    }
    throw S3Error.CONFLICT.with("the object is being modified concurrently: retry the request");
  }

  private void removeEmpty(String bucket, List<String> names) throws IOException {
    try {
      for (int i = names.size(); i > 0; i--) {
        String directory = path(bucket, names.subList(0, i));
        if (!files.list(directory, "", 1).entries().isEmpty()) {
          return;
        }
        client.rmdir(directory);
      }
    } catch (PosixException e) {
      // Somebody uses it again, or was faster.
    }
  }
}
