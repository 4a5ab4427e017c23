package io.sandstore.s3.internal.store;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.DefaultMode;
import io.sandstore.client.FileDraft;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WholeFiles;
import io.sandstore.client.WholeFiles.Condition;
import io.sandstore.client.WholeFiles.Described;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Objects as files. Everything that is done to one is one command of the cluster: any number of
 * gateways and mounts may do it at the same time.
 *
 * <p>{@link KeyDirectories}, {@link FolderMarkers} and {@link SecondNames} reconcile keys with
 * directories.
 *
 * @param root directory of the buckets
 * @param scratch directory for what is no object yet
 */
public record ObjectStore(
    SandstoreClient client, WholeFiles files, String root, String scratch, boolean hidesSnapshots) {

  /** Others may be in the way again and again, but not for ever. */
  static final int ATTEMPTS_MAX = 200;

  /** Beside the buckets, none of which can have this name. */
  private static final String SCRATCH = ".s3-uploads";

  public static final int FILE_MODE = DefaultMode.FILE;

  public ObjectStore(SandstoreClient client, String root) {
    this(client, root, (root.equals("/") ? "/" : root + "/") + SCRATCH);
  }

  public ObjectStore(SandstoreClient client, String root, String scratch) {
    this(client, new WholeFiles(client), root.isEmpty() ? "/" : root, scratch, false);
  }

  /**
   * Returns a view for one request that reads only in a bucket, without its snapshots, and follows
   * no symbolic link.
   */
  public ObjectStore confinedTo(String bucket, long directory) {
    return new ObjectStore(
        client, files.readingBeneath(path(bucket), directory), root, scratch, true);
  }

  public KeyDirectories directories() {
    return new KeyDirectories(client, files);
  }

  SecondNames secondNames() {
    return new SecondNames(client, files);
  }

  static S3Exception contended() {
    return S3Error.CONFLICT.with("the object is being modified concurrently: retry the request");
  }

  /** What is in it is not for those whom its bucket would keep out, also by its number. */
  void makeScratch() throws IOException {
    mkdirIfMissing(scratch, 0700);
  }

  public void mkdirIfMissing(String path, int mode) throws IOException {
    Errnos.of(Errno.EEXIST).tolerate(() -> client.mkdir(path, mode));
  }

  public String path(String bucket) {
    return (root.equals("/") ? "" : root) + "/" + bucket;
  }

  public String path(String bucket, List<String> names) {
    return path(bucket) + "/" + String.join("/", names);
  }

  public Optional<FileStat> findBucket(String bucket) throws IOException {
    return directories().find(path(bucket));
  }

  public FileStat requireBucket(String bucket) throws IOException {
    return findBucket(bucket).orElseThrow(() -> S3Exception.noSuchBucket(bucket));
  }

  // --- Reading ---

  /** The result's file may be a directory if the key ends with a slash. */
  public Optional<StoredObject> find(String bucket, String key) throws IOException {
    ObjectName name = ObjectName.of(key);
    Optional<StoredObject> file =
        read(bucket, name, path -> findFile(path).map(found -> StoredObject.of(path, found)));
    if (file.isPresent() || !key.endsWith("/")) {
      return visible(file);
    }
    String directory = path(bucket, name.directories());
    return visible(
        directories().findObject(directory).map(found -> StoredObject.of(directory, found)));
  }

  /** Returns true if one request shows that a key has no object. */
  public boolean isAbsent(String bucket, String key) throws IOException {
    ObjectName name = ObjectName.of(key);
    List<String> paths = List.of(path(bucket, name.path()), path(bucket, name.beside()));
    return !key.endsWith("/") && files.possibleFiles(paths).isEmpty();
  }

  private <T> Optional<T> read(String bucket, ObjectName name, SecondNames.Reader<T> reader)
      throws IOException {
    return secondNames().read(path(bucket, name.path()), path(bucket, name.beside()), reader);
  }

  private Optional<StoredObject> visible(Optional<StoredObject> found) throws IOException {
    return found.isPresent() && isHidden(found.get().path(), found.get().file())
        ? Optional.empty()
        : found;
  }

  private boolean isHidden(String path, FileStat file) throws IOException {
    return hidesSnapshots && SnapshotKeys.contains(client, path, file);
  }

  private Optional<Described> findFile(String path) throws IOException {
    return Errnos.MISSING
        .find(() -> files.find(path, Attributes.ALL))
        .filter(f -> f.stat().isFile());
  }

  public StoredObject require(String bucket, String key) throws IOException {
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
  public record OpenObject(StoredObject object, SandFile file) implements AutoCloseable {
    @Override
    public void close() throws IOException {
      file.close();
    }
  }

  /** Opens it to read. */
  public OpenObject open(String bucket, String key) throws IOException {
    Optional<OpenObject> found =
        read(bucket, ObjectName.of(key), path -> Errnos.NO_FILE.get(() -> openFile(path)));
    if (found.isPresent()) {
      OpenObject opened = found.get();
      boolean visible = false;
      try {
        visible = !isHidden(opened.object.path(), opened.object.file());
      } finally {
        if (!visible) {
          opened.close();
        }
      }
      if (visible) {
        return opened;
      }
    }
    throw missing(bucket, key);
  }

  /** Opens a file that has the attributes of an object. */
  public OpenObject openFile(String path) throws IOException {
    WholeFiles.Opened opened = files.open(path, Attributes.ALL);
    SandFile file = opened.file();
    Attributes attributes = Attributes.of(opened.xattrs());
    return new OpenObject(new StoredObject(path, file.statWhenOpened(), attributes), file);
  }

  // --- Writing ---

  public void setAttribute(StoredObject object, String name, Map<String, String> lines)
      throws IOException {
    if (object.folder()) {
      new FolderMarkers(this).update(object, name, lines);
    } else {
      client.inode(object.file().inode()).xattrs().set(name, Attributes.value(lines));
    }
  }

  /** A file without a name, whose bytes become an object. */
  public SandFile unnamed() throws IOException {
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
    FileStat publish(WholeFiles target, String path, Condition condition) throws IOException;
  }

  public StoredObject put(
      String bucket, String key, byte[] bytes, Attributes attributes, Conditions conditions)
      throws IOException {
    if (bytes.length == 0) {
      var marker = new FolderMarkers(this).put(bucket, key, attributes, conditions);
      if (marker.isPresent()) {
        return marker.get();
      }
    }
    return publish(
        bucket,
        key,
        attributes,
        conditions,
        0777,
        (target, path, condition) ->
            target.publish(path, bytes, FILE_MODE, attributes.xattrs(), condition));
  }

  /** Stores a draft that is not empty. */
  public StoredObject put(
      String bucket, String key, FileDraft draft, Attributes attributes, Conditions conditions)
      throws IOException {
    return publish(
        bucket,
        key,
        attributes,
        conditions,
        0777,
        (target, path, condition) ->
            target.publish(path, draft, FILE_MODE, attributes.xattrs(), condition));
  }

  public StoredObject put(
      String bucket, String key, SandFile file, Attributes attributes, Conditions conditions)
      throws IOException {
    return put(bucket, key, file, attributes, conditions, List.of());
  }

  /**
   * @param sources the object is no more readable than these {@link PrivateCopies#sources}
   */
  public StoredObject put(
      String bucket,
      String key,
      SandFile file,
      Attributes attributes,
      Conditions conditions,
      List<FileStat> sources)
      throws IOException {
    int keptBits = 0777;
    if (sources.stream().anyMatch(PrivateCopies::isPrivate)) {
      Optional<FileStat> replaced =
          find(bucket, key).map(StoredObject::file).filter(FileStat::isFile);
      // A file that appears meanwhile passes on no access for a group or others.
      keptBits =
          replaced.isEmpty()
              ? 0700
              : PrivateCopies.keptBits(this, sources, replaced.get(), file.stat().uid());
      PrivateCopies.restrict(file, sources);
    } else if (key.endsWith("/") && isEmpty(file)) {
      var marker = new FolderMarkers(this).put(bucket, key, attributes, conditions);
      if (marker.isPresent()) {
        return marker.get();
      }
    }
    if (!sources.isEmpty() && getsPrivateFiles(bucket, key)) { // It was created elsewhere.
      file.setattr(AttributeChange.NONE.withMode(0600));
    }
    return publish(
        bucket,
        key,
        attributes,
        conditions,
        keptBits,
        (target, path, condition) -> target.publish(file, path, attributes.xattrs(), condition));
  }

  private boolean getsPrivateFiles(String bucket, String key) throws IOException {
    String parent = KeyDirectories.join(path(bucket), ObjectName.of(key).directories());
    return Errnos.MISSING
        .find(() -> directories().find(parent))
        .filter(DefaultMode::sharesNothing)
        .isPresent();
  }

  private static boolean isEmpty(SandFile file) throws IOException {
    file.fsync();
    return file.stat().size() == 0;
  }

  /**
   * @param keptBits the permission bits that the object takes from one that it replaces
   */
  private StoredObject publish(
      String bucket,
      String key,
      Attributes attributes,
      Conditions conditions,
      int keptBits,
      Draft draft)
      throws IOException {
    ObjectName name = ObjectName.of(key);
    WholeFiles target =
        files
            .keepingPermissions(keptBits, name.besideInSameDirectory())
            .publishingWithCurrentTime()
            .publishingWhileLinked(conditions.linked());
    String plain = path(bucket, name.path());
    String beside = path(bucket, name.beside());
    String path = plain;
    boolean leavesNoOlderVersion = true;
    Optional<FileStat> link = Optional.empty();
    for (int attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      Condition condition = WholeFiles.ANYTHING;
      long overwrites = 0;
      boolean creates = false;
      if (!conditions.isEmptyForWrites()) {
        Optional<StoredObject> now = find(bucket, key);
        conditions.requireToWrite(now);
        Optional<StoredObject> file = now.filter(object -> object.file().isFile());
        creates = file.isEmpty();
        path = file.map(StoredObject::path).orElse(path);
        condition =
            link.or(() -> file.map(StoredObject::file))
                .<Condition>map(Condition.Unchanged::new)
                .orElse(WholeFiles.NOTHING);
        overwrites = link.isEmpty() && file.isPresent() ? file.get().attributes().overwrites() : 0;
        link = Optional.empty();
      }
      // The directory that has the plain name can come and go, so writers may choose different
      // names. The command itself checks that the other one does not hold the object.
      WholeFiles checked = target.expectingOverwrites(overwrites);
      if (!path.equals(plain)) {
        checked = checked.publishingUnlessFileAt(plain);
      } else if ((creates || leavesNoOlderVersion) && !plain.equals(beside)) {
        checked = checked.publishingUnlessFileAt(beside);
      }
      try {
        FileStat published = draft.publish(checked, path, condition);
        if (!path.equals(plain)) {
          restoreName(bucket, name); // The directory may be gone by now.
        }
        return new StoredObject(path, published, attributes);
      } catch (PosixException e) {
        switch (e.errno()) {
          case EISDIR -> path = beside;
          case ENOENT, ENOTDIR -> createDirectories(bucket, parents(path, bucket));
          // Another file has the name by now, or a link, which is then replaced itself.
          case EEXIST -> {
            if (leavesNoOlderVersion && path.equals(plain)) {
              restoreName(bucket, name);
              leavesNoOlderVersion = false;
            }
            link = directories().lstat(path).filter(FileStat::isSymlink);
            path = link.isPresent() && !conditions.isEmptyForWrites() ? path : plain;
          }
          case EDQUOT -> {
            directories().prune(path(bucket), parents(path, bucket));
            throw e;
          }
          default -> throw e;
        }
      }
    }
    throw contended();
  }

  /** Gives an object its plain name if that is free. */
  public void restoreName(String bucket, ObjectName name) throws IOException {
    secondNames()
        .restore(KeyDirectories.join(path(bucket), name.directories()), name.path().getLast());
  }

  /** Leaves no empty directories behind to use up a quota. */
  void createDirectories(String bucket, List<String> names) throws IOException {
    requireBucket(bucket);
    try {
      directories().create(path(bucket), names);
    } catch (PosixException e) {
      if (e.errno() == Errno.EDQUOT) {
        directories().prune(path(bucket), names);
      }
      throw e;
    }
  }

  List<String> parents(String path, String bucket) {
    List<String> names = List.of(path.substring(path(bucket).length() + 1).split("/", -1));
    return names.subList(0, names.size() - 1);
  }

  // --- Removing ---

  /** Checks the current state of a key, and throws to leave it as it is. */
  public interface Precondition {
    void check(Optional<StoredObject> object) throws IOException;
  }

  /** Removes an object if it exists, and the directories without settings that become empty. */
  public void delete(String bucket, String key, Conditions conditions) throws IOException {
    deleteIf(bucket, key, conditions::requireToWrite);
  }

  /** As {@link #delete}. It removes only the version of the object that passed the check. */
  public void deleteIf(String bucket, String key, Precondition precondition) throws IOException {
    new ObjectRemoval(this, bucket, key, ObjectName.of(key)).run(precondition);
  }
}
