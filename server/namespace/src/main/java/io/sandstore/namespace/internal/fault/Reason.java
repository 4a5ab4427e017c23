package io.sandstore.namespace.internal.fault;

import io.sandstore.wire.Fault;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Every reason to reject a command or query, with the code that sessions store for it. Each pair of
 * braces in a message stands for an argument.
 *
 * <p>Codes, arguments and first wordings are replicated state, and never change. A new reason takes
 * the next free code. To reword a message, add the new wording after the first one.
 */
public enum Reason {
  ACCESS_AS_OPERATOR(1, "the operator role has no access to files"),
  ACCESS_DENIED(2, "no permission to {} {}"),
  ACCESS_MASK_INVALID(3, "invalid permission mask {}: must be 0 to 7"),
  ACCESS_OUTSIDE_TREES(4, "no permission to reach this file from the user's trees"),
  ACCOUNT_GID_RESERVED(5, "invalid gid: 4294967295 is reserved"),
  ACCOUNT_HASH_INVALID(6, "the token has no valid hash"),
  ACCOUNT_ID_RESERVED(7, "invalid uid or gid: 4294967295 is reserved"),
  ACCOUNT_KEY_INVALID(8, "the user has no valid capability key"),
  ACCOUNT_NAME_INVALID(9, "invalid account name: use up to 63 letters, digits, dots and dashes"),
  ACCOUNT_OWNER_INVALID(10, "tokens and keys must have an owner, and other accounts must not"),
  ACCOUNT_ROLE_INVALID(11, "invalid role: use admin, operator, user or reader"),
  ACCOUNT_TOO_LARGE(12, "the account exceeds the limit of {} bytes"),
  ACCOUNT_TYPE_MISSING(13, "the account has no type"),
  ADMIN_ONLY(14, "this operation needs the admin role"),
  ALLOCATE_NOTHING(15, "the length to allocate must be at least 1"),
  BASE_NOT_DIRECTORY(16, "inode {} is not a directory"),
  BASE_REMOVED(17, "directory {} is gone", "directory {} was removed"),
  BATCH_CONFLICT(18, "the path conflicts with an earlier one in the batch"),
  BATCH_DEPENDENCY(19, "a file in a batch cannot depend on another path"),
  BINDING_LOST(
      20,
      "cannot promote: directory {} would lose its grant or quota; it needs the same"
          + " path in the clone and the source"),
  BINDING_MOVED_OUT(
      21,
      "cannot restore directory {}: it was moved out of the tree with its grant or"
          + " quota; move it back first"),
  BINDING_REMOVED(
      22,
      "cannot remove directory {}: it has a grant or quota; undo its rename, or remove it first"),
  BLOCK_EXPIRED(23, "block {} expired before it was committed: write it again"),
  BLOCK_IN_USE(24, "block {} is in use"),
  BLOCK_LENGTH_DIFFERS(25, "block {} has {} bytes, not {}"),
  BLOCK_LISTED_TWICE(26, "block {} is listed twice"),
  BLOCK_LOST(27, "all replicas of block {} were lost: write it again"),
  BLOCK_UNREPLICATED(28, "block {} has no replicas"),
  CLONE_ABANDONED(
      191, "the clone was abandoned because its client paused for too long: start it again"),
  CLONE_INCOMPLETE(192, "the clone cannot get its name before all of it is copied"),
  CLONE_INTO_ITSELF(29, "a directory cannot be cloned into itself"),
  CLONE_WITHOUT_START(276, "cannot list the clone's changes: it predates feature level 11"),
  CLONE_NESTED(30, "a clone and its source must not contain each other"),
  CLONE_SOURCE_DELETED(193, "cannot clone: the snapshot was deleted during the copy"),
  CLONE_TARGET_CHANGED(
      194, "cannot clone: the target's directory or its quota changed during the copy; try again"),
  COMPACT_IN_PLACE(31, "cannot move bytes within block {}"),
  COMPACT_UNREPLICATED(32, "block {} has no replica"),
  COUNT_OUT_OF_RANGE(33, "{}: {}, must be {} to {}"),
  DELETE_BACKUP_RUNNING(
      270,
      "a backup is reading snapshot {} of {}: wait for it, or delete the snapshot if the backup has ended"),
  DELETE_NAMED_SNAPSHOT(271, "{} has named snapshots, such as {}: delete them first"),
  DELETE_UNDER_QUOTA(272, "{} is too large to leave its quota in one command: remove it in steps"),
  DIRECTORY_NOT_MOVABLE(34, "this directory cannot be moved or replaced"),
  DIRECTORY_NOT_REMOVABLE(35, "this directory cannot be removed"),
  DIRECTORY_REMOVED(36, "the directory is gone"),
  DIRECTORY_UNNAMED(37, "the directory has no name"),
  DOT_IN_PATH(38, "'{}' is not allowed in a path"),
  EVICT_NAME_INVALID(39, "invalid file name in an eviction"),
  EXISTS(40, "{} exists"),
  FILE_REMOVED(41, "the file was removed"),
  GRANT_TO_WRONG_ROLE(42, "only users and readers can be granted trees"),
  GRANT_WRITE_TO_READER(43, "a reader cannot be granted write access to a tree"),
  HAS_SNAPSHOTS(44, "{} has snapshots: delete them first"),
  INODE_CHANGED(45, "inode {} was changed by another client"),
  INODE_NOT_RESERVED(46, "inode {} is not reserved for this session"),
  JOURNAL_GONE(260, "the cluster has no write-back journal {} for this identity"),
  JOURNAL_LIMIT(261, "cannot write back: the limit of {} journals is reached"),
  FENCE_LOST(262, "the change was made under a lock that has been lost"),
  IS_DIRECTORY(47, "{} is a directory"),
  IS_SPECIAL_FILE(48, "cannot open {}: it is a special file of type {}"),
  IS_SYMLINK(49, "{} is a symbolic link"),
  LEVEL_TOO_LOW(
      50,
      "the cluster is at feature level {}, but this operation needs level {}: upgrade all nodes"),
  LIMIT_OUT_OF_RANGE(51, "invalid {} {}: must be 0 to {}"),
  LINK_ACROSS_QUOTA(52, "hard links cannot cross the boundary of a directory quota"),
  LINK_TO_DIRECTORY(53, "cannot create a hard link to a directory"),
  LOCKS_DELEGATED(176, "another client has not returned its lock delegation yet"),
  LOCK_ALREADY_WAITING(54, "this lock owner is already waiting for a lock"),
  LOCK_DEADLOCK(55, "deadlock: waiting for this lock would create a cycle"),
  LOCK_GRAPH_TOO_LARGE(56, "too many lock waiters to check for a deadlock"),
  LOCK_NOT_REGULAR(57, "only regular files have locks"),
  LOCK_RANGE_INVALID(58, "invalid byte range for a lock"),
  LOCK_WITHOUT_SESSION(59, "a lock request needs a session"),
  MEMBERSHIP_CHANGED(60, "the cluster's membership has changed"),
  MEMBER_REMOVED(61, "the member is no longer in the cluster"),
  MEMBER_TAKES_NO_BLOCKS(62, "cannot move blocks to {}: it is {}"),
  MERGE_LENGTH(63, "the block's length differs from the total length of the merged extents"),
  MERGE_OVERLAP(64, "the extents to merge overlap"),
  MERGE_CONFLICT(
      181, "cannot merge: the clone and its source have both changed {} of the paths: {}"),
  MERGE_DIRECTIVE_INVALID(274, "invalid merge directive for {}: {}"),
  MERGE_FORCED(182, "a promotion cannot both merge and force"),
  MERGE_NOT_UNDOABLE(
      278, "cannot merge: it would replace changes of the source, which no snapshot can keep ({})"),
  MERGE_OLD_CLONE(183, "cannot merge: {} has changed, and the clone predates feature level 11"),
  MERGE_OTHER_DIRECTORY(
      277,
      "cannot merge the entries of {}: the directory was replaced; give it the same owner and mode"
          + " in the clone and its source, or move its grants and quota back"),
  MERGE_OUTDATED(
      275, "cannot promote: the clone or its source has changed since they were compared"),
  MERGE_OVERWRITTEN(65, "the extents to merge were overwritten"),
  MERGE_SHARED(66, "the extents to merge are shared with a copy"),
  MKNOD_TYPE(67, "mknod does not support file type {}"),
  MOVE_INTO_ITSELF(68, "a directory cannot be moved into itself"),
  NAME_CHANGED(69, "{} was changed by another client"),
  NAME_NOT_DIRECTORY(70, "{} is not a directory"),
  NAME_NOT_REGULAR(71, "{} is not a regular file"),
  NAME_TOO_LONG(72, "name over {} bytes"),
  NANOSECONDS_INVALID(73, "invalid nanoseconds within a millisecond: {}"),
  NOT_CLONE(74, "{} is not a clone"),
  NOT_DIRECTORY(75, "not a directory"),
  NOT_EMPTY(76, "{} is not empty"),
  NOT_IMPLICIT(77, "{} is not an implicit directory"),
  NOT_OWNER(78, "not permitted: {} is owned by another user"),
  NOT_REGULAR(79, "not a regular file"),
  NOT_SYMLINK(80, "not a symbolic link"),
  NO_SUCH_ACCOUNT(81, "there is no {}"),
  NO_SUCH_BLOCK(82, "no such block: {}"),
  NO_SUCH_DIRECTORY(83, "no such directory: {}"),
  NO_SUCH_FILE(84, "no such file: {}"),
  NO_SUCH_ID(85, "no such {}: {}"),
  NO_SUCH_INODE(86, "no such inode: {}"),
  NO_SUCH_OWNER(87, "no such user or group: {}"),
  NO_SUCH_SNAPSHOT(88, "no such snapshot: {}"),
  NO_SUCH_XATTR(89, "no attribute {}"),
  NUL_IN_NAME(90, "NUL in a name"),
  PATH_TOO_LONG(91, "path over {} bytes"),
  PROMOTE_CLONE_CHANGED(92, "cannot promote: the clone has changed since the given version"),
  PROMOTE_COPY_OUTDATED(
      235, "cannot promote: the clone changed, or its client paused, during the copy; try again"),
  PROMOTE_SNAPSHOT_FAILED(93, "cannot take the snapshot before a forced promotion"),
  PROMOTE_OWNER_UNKNOWN(
      240,
      "cannot promote: {} is private and was moved, and the clone has no record of its owner;"
          + " move it back, or clone again"),
  PROMOTE_OWNER_NESTED(
      241,
      "cannot promote into a clone: {} is private and was moved, and would lose its owner;"
          + " move it in the outer clone instead"),
  PROMOTE_SOURCE_CHANGED(
      94,
      "cannot promote: {} has changed since it was cloned",
      "cannot promote: {} has changed since it was cloned; use --merge to apply only the clone's changes"),
  PROMOTE_WRONG_SOURCE(95, "{} is not the directory that was cloned"),
  PUBLISH_CONFLICT(96, "cannot replace {}: it was changed concurrently"),
  PUBLISH_HAS_XATTRS(97, "the file already has extended attributes"),
  PUBLISH_OTHER_NAME(98, "cannot publish: the file exists under its other name"),
  PUBLISH_REMOVED(99, "cannot publish: inode {} was removed"),
  PUBLISH_XATTRS_TOO_LARGE(100, "the extended attributes exceed the limit of {} bytes"),
  PUBLISH_XATTR_INVALID(101, "extended attribute {} must start with 'user.' and occur only once"),
  QUOTA_EXCEEDED(102, "quota of {} exceeded: {} of {} {} used, {} more needed"),
  QUOTA_HELD_BY_DELETED(
      103,
      "quota of {} exceeded by recently deleted files: retry when they are reclaimed,"
          + " usually within 40 s",
      "quota of {} exceeded by recently deleted files or the parts of uploads: retry when the"
          + " files are reclaimed, usually within 40 s, or abort unfinished uploads"),
  QUOTA_INTO_ITSELF(104, "cannot move a directory quota into itself"),
  QUOTA_MOVE_TOO_LARGE(
      105, "cannot move more than {} entries across the boundary of a directory quota"),
  QUOTA_NOT_SET(
      201,
      "the quota was not set: a file in the directory also has a name outside it, or the"
          + " quota was removed meanwhile"),
  QUOTA_RESERVED(
      200,
      "quota of {} exceeded: write-back mounts have reserved {} bytes and {} files of it;"
          + " retry when they are idle"),
  QUOTA_TREE_TOO_LARGE(
      106, "cannot count more than {} entries at once: set quotas on large subdirectories first"),
  RANGES_OVERLAP(107, "the source and destination ranges overlap in the same file"),
  RANGE_NEGATIVE(108, "negative offset or length"),
  RANGE_TOO_LARGE(109, "the range exceeds the maximum file size"),
  REMOVAL_CHECK_TOO_LARGE(
      190,
      "cannot remove {}: checking its permissions takes more than {} entries; remove parts of it"
          + " first, or use an admin's account"),
  REQUEST_ACKNOWLEDGED(110, "request {} was already answered and acknowledged"),
  REQUEST_ACKNOWLEDGED_EARLY(111, "a request cannot be acknowledged before its response"),
  REQUEST_NUMBER_INVALID(112, "session and request numbers must be at least 1"),
  RETURNED_LOCKS_CONFLICT(
      177, "the returned locks conflict with each other or exceed the delegation"),
  ROOT_ONLY_CHOWN(113, "only root can change the owner or group of {}"),
  ROOT_ONLY_CLONE_OWNER(114, "only root can create a clone for another user"),
  ROOT_ONLY_CONTENTS(115, "only root can list a directory with its files' contents"),
  ROOT_ONLY_DEVICE(116, "only root can create device files"),
  ROOT_ONLY_DEVICE_COPY(117, "only root can copy device file {}"),
  ROOT_ONLY_QUOTAS(118, "only root can set or list quotas"),
  ROOT_ONLY_RELEASE(119, "only root can release a tree copy"),
  ROOT_ONLY_SET_XATTR(120, "only root can set extended attribute {}"),
  ROOT_ONLY_SUBTREE_COPIES(390, "only root can list all snapshots and clones in a tree"),
  ROOT_ONLY_TREE_COPY(121, "only root can copy a tree"),
  ROOT_ONLY_XATTR(122, "only root can access extended attribute {}"),
  SESSION_EXPIRED(123, "session {} is unknown or has expired"),
  SESSION_NOT_OWNED(124, "session {} belongs to another user"),
  SNAPSHOTS_NAME_TAKEN(
      125,
      "a directory cannot have both snapshots and an ordinary entry named .snapshots: rename that"),
  SNAPSHOT_HOME_MISSING(
      400, "snapshot {} is of the removed directory {}: restore the directories above that first"),
  UNDO_SNAPSHOT_FAILED(401, "cannot take the snapshot that would undo this command"),
  CLONE_REPLACED(402, "{} is another clone than the expected one: it was created again"),
  FILE_NOT_SAVED(
      403,
      "{} was written after the undo snapshot, and is kept; run the command again to remove it"),
  TREE_NOT_SAVED(404, "the tree was written after its undo snapshot: remove it in steps"),
  TREE_NOT_EXPENDABLE(405, "{} is no longer empty or a cache, and needs an undo snapshot"),
  SNAPSHOT_EXISTS(126, "snapshot {} exists"),
  SNAPSHOT_NAME_INVALID(127, "a snapshot's name must not be empty or contain '/'"),
  SNAPSHOT_NOT_OWNED(128, "cannot delete snapshot {}: another user created it"),
  SNAPSHOT_NUMBERS_USED(180, "snapshots have used up all inode numbers"),
  SNAPSHOT_PURPOSE_INVALID(273, "a snapshot cannot be given the purpose {}"),
  SNAPSHOT_READ_ONLY(129, "snapshots are read-only"),
  STEPS_MIXED(130, "either all steps or none must publish a new file"),
  STEP_HAS_PATH(131, "a step needs a single name, not a path"),
  STEP_NOT_ATOMIC(132, "an atomic step must publish a file and depend on no other"),
  STEP_NOT_EXCLUSIVE(133, "a step must create its file exclusively"),
  STICKY_DIRECTORY(134, "sticky directory: {} is owned by another user"),
  SYMLINK_CHMOD(135, "cannot change the mode of a symbolic link"),
  SYMLINK_TARGET_MISSING(136, "a symbolic link needs a target"),
  SYMLINK_TARGET_TOO_LONG(137, "target over {} bytes"),
  TIME_OUT_OF_RANGE(138, "the timestamp is out of range"),
  TOO_MANY_ACCOUNTS(139, "too many accounts: the limit is {}; revoke unused ones"),
  TOO_MANY_CLIENT_LOCKS(140, "too many locks for this client: the limit is {}"),
  TOO_MANY_CLONES(195, "too many large clones in progress: the limit is {} per user"),
  TOO_MANY_ENTRIES(141, "the tree has more than {} entries: work on its subdirectories separately"),
  TOO_MANY_FILE_LOCKS(142, "too many locks on this file: the limit is {}"),
  TOO_MANY_GRANTS(143, "too many trees: the limit is {}"),
  TOO_MANY_GROUPS(144, "too many groups: the limit is {}"),
  TOO_MANY_LINKS(145, "too many hard links: the limit is {}"),
  TOO_MANY_QUOTAS(146, "too many directory quotas: the limit is {}"),
  TOO_MANY_REQUESTS(147, "too many unacknowledged requests: the limit is {} per session"),
  TOO_MANY_SESSIONS(148, "too many clients: the limit is {} sessions"),
  TOO_MANY_SNAPSHOTS(149, "too many snapshots: the limit is {} per directory"),
  TOO_MANY_SYMLINKS(150, "too many symbolic links at {}"),
  TOO_MANY_USER_SESSIONS(151, "too many clients: the limit is {} sessions per user"),
  TOO_MANY_WAITERS(152, "too many waiters for locks on this file: the limit is {}"),
  TOO_MANY_XATTRS(153, "too many extended attributes requested: the limit is {}"),
  TRAILING_SLASH(154, "cannot create {}/: a file name must not end with a slash"),
  TREE_COPY_LIMIT_INVALID(155, "the memory limit of a tree copy must be 1 to {} bytes"),
  TREE_COPY_OF_FILE(156, "a tree copy needs a directory"),
  TREE_COPY_TOO_LARGE(157, "the tree copy needs more than the limit of {} bytes of heap"),
  TREE_TOO_LARGE(
      158, "the tree has more than {} bytes of metadata: work on its subdirectories separately"),
  TRUNCATE_DIRECTORY(159, "cannot truncate a directory"),
  SCHEDULE_INTERVAL_INVALID(210, "invalid interval of {} ms: must be at least {} ms"),
  SCHEDULE_LIFETIME_INVALID(
      211,
      "invalid snapshot lifetime of {} ms: must be at least the interval and at most 100 years"),
  SCHEDULES_KEEP_TOO_MANY(
      212,
      "the directory's schedules would keep {} snapshots, and the limit is {}: use a longer"
          + " interval or a shorter lifetime"),
  TOO_MANY_SCHEDULES(213, "this user has reached the limit of {} schedules: remove some"),
  NO_SUCH_SCHEDULE(214, "the directory has no such schedule"),
  SCHEDULE_NOT_OWNED(215, "only its creator or an admin can remove this schedule"),
  TOO_MANY_TRIGGERED(
      216, "the directory has reached the limit of {} snapshots taken before deletions"),
  UNKNOWN_ALLOCATE_MODE(160, "unsupported allocation mode: {}"),
  UNKNOWN_COMMAND(161, "this release does not support the command"),
  UNKNOWN_LEVEL(162, "this release does not support feature level {}"),
  UNKNOWN_LOCK_MODE(163, "this release does not support the lock mode"),
  UNKNOWN_QUERY(164, "this release does not support the query"),
  UNKNOWN_USER(165, "this user is unknown or was revoked"),
  UNKNOWN_XATTR_PREFIX(166, "unsupported extended attribute namespace: {}"),
  WATCH_OF_FILE(167, "only directories can be watched"),
  WATCH_TOO_EARLY(168, "no command has been applied yet"),
  WATCH_TOO_LATE(
      169, "the changes since that position are no longer available: rescan the directory"),
  XATTRS_TOO_LARGE(170, "the file's extended attributes would exceed the limit of {} bytes"),
  XATTR_NAME_LENGTH(171, "invalid extended attribute name of {} bytes: must be 1 to 255"),
  XATTR_NAME_MISSING(172, "the extended attribute has a prefix but no name"),
  XATTR_NEEDS_DIRECTORY(173, "only a directory can have {}"),
  XATTR_ON_SPECIAL_FILE(174, "only regular files and directories can have user attributes"),
  XATTR_TOO_LARGE(175, "the extended attribute's value exceeds the limit of {} bytes");

  private static final Map<Integer, Reason> BY_CODE =
      Stream.of(values()).collect(Collectors.toUnmodifiableMap(each -> each.code, each -> each));

  final int code;

  /** The wording in the outcomes of commands below feature level 11. */
  final String first;

  final String current;

  Reason(int code, String wording) {
    this(code, wording, wording);
  }

  Reason(int code, String first, String current) {
    this.code = code;
    this.first = first;
    this.current = current;
  }

  /** Returns true if the fault carries the code of this reason. */
  public boolean is(Fault fault) {
    return fault.getCode() == code;
  }

  /** Replaces the code, arguments and cause of a fault with a message. */
  static Fault describe(Fault coded, Function<Reason, String> wording) {
    Reason reason = BY_CODE.get(coded.getCode());
    String template = reason == null ? "error " + coded.getCode() : wording.apply(reason);
    StringBuilder text = new StringBuilder();
    int from = 0;
    for (String argument : coded.getArgumentsList()) {
      int at = template.indexOf("{}", from);
      if (at >= 0) {
        text.append(template, from, at).append(argument);
        from = at + 2;
      }
    }
    text.append(template, from, template.length());
    if (coded.hasCause()) {
      text.append(": ").append(describe(coded.getCause(), wording).getMessage());
    }
    return Fault.newBuilder().setErrno(coded.getErrno()).setMessage(text.toString()).build();
  }
}
