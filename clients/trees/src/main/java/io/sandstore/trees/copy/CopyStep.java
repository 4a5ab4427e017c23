package io.sandstore.trees.copy;

import io.sandstore.client.FileStat;
import io.sandstore.client.internal.tree.ModeLimit;
import io.sandstore.client.internal.tree.ModeLimits;
import io.sandstore.tree.internal.ClusterPaths;
import java.io.DataInput;
import java.io.DataOutput;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * One change to the target of a copy.
 *
 * @param entry of the source, or for a removal, of the target
 * @param old what the target's listing had at the path. The path may exist although this is null
 * @param inode in the target: see each kind
 */
record CopyStep(
    Kind kind, Root root, CopyEntry entry, @Nullable FileStat old, long inode, ModeLimit limit) {
  enum Kind {
    /** Creates a directory or link in the directory {@code inode}, which is 0 if it is new too. */
    CREATE,
    /** Follows the CREATE steps of a new directory's contents. */
    LEAVE,
    /** Closes the existing directory {@code inode} as far as its source, before it is filled. */
    RESTRICT,
    FILE,
    /** Sets the attributes of {@code inode}. */
    ATTRIBUTES,
    /** Removes a file or an empty directory. */
    REMOVE,
    /** Removes a directory with its contents, which precede it as IN_TREE. */
    REMOVE_TREE,
    IN_TREE,
    /** Removes the partial file of an earlier copy, unless this one has completed it. */
    LEFTOVER
  }

  /** The full paths of the two tops. */
  record Root(String from, String to) {}

  private static final Kind[] KINDS = Kind.values();
  private static final FileStat.Type[] TYPES = FileStat.Type.values();

  /** Drops layouts, which would be outdated by the time a long copy reaches them. */
  private static final Spool.Codec<CopyStep> CODEC =
      new Spool.Codec<>() {
        @Override
        public int weight(CopyStep step) {
          return 140 + step.entry.weight();
        }

        @Override
        public void write(CopyStep step, DataOutput out) throws IOException {
          out.writeByte(step.kind.ordinal());
          out.writeUTF(step.root.from);
          out.writeUTF(step.root.to);
          out.writeUTF(step.entry.path());
          out.writeInt(step.entry.depth());
          out.writeLong(step.entry.parent());
          writeStat(step.entry.stat(), out);
          out.writeUTF(step.entry.linkTarget());
          out.writeBoolean(step.old != null);
          if (step.old != null) {
            writeStat(step.old, out);
          }
          out.writeLong(step.inode);
          out.writeShort(step.limit.allowed());
          out.writeBoolean(step.limit.sameGroup());
          out.writeBoolean(step.limit.newIsPrivate());
        }

        @Override
        public CopyStep read(DataInput in) throws IOException {
          return new CopyStep(
              KINDS[in.readByte()],
              new Root(in.readUTF(), in.readUTF()),
              new CopyEntry(
                  in.readUTF(), in.readInt(), in.readLong(), readStat(in), in.readUTF(), null),
              in.readBoolean() ? readStat(in) : null,
              in.readLong(),
              new ModeLimit(in.readShort(), in.readBoolean(), in.readBoolean()));
        }
      };

  CopyStep(Kind kind, Root root, CopyEntry entry, @Nullable FileStat old, long inode) {
    this(kind, root, entry, old, inode, ModeLimit.NONE);
  }

  static Spool<CopyStep> spool(int heapMebibytes) {
    return new Spool<>(CODEC, (long) heapMebibytes << 20);
  }

  String from() {
    return ClusterPaths.join(root.from, entry.path());
  }

  String to() {
    return ClusterPaths.join(root.to, entry.path());
  }

  FileStat stat() {
    return entry.stat();
  }

  /** Prefers the attributes of the opened file, unless a caller has supplied its own. */
  FileStat stat(FileStat opened) {
    return stat().inode() == 0 ? stat() : opened;
  }

  boolean isTop() {
    return entry.depth() == 0;
  }

  ModeLimits.Entry toLimit() {
    return new ModeLimits.Entry(
        from(), to(), stat(), old, entry.depth(), entry.parent() != 0, root.to);
  }

  CopyStep as(Kind otherKind, long otherInode) {
    return new CopyStep(otherKind, root, entry, old, otherInode, limit);
  }

  CopyStep limited(ModeLimit otherLimit) {
    return new CopyStep(kind, root, entry, old, inode, otherLimit);
  }

  private static void writeStat(FileStat stat, DataOutput out) throws IOException {
    out.writeLong(stat.inode());
    out.writeByte(stat.type().ordinal());
    out.writeShort(stat.mode());
    out.writeInt(stat.uid());
    out.writeInt(stat.gid());
    out.writeLong(stat.size());
    out.writeLong(stat.atimeMs());
    out.writeLong(stat.mtimeMs());
    out.writeInt(stat.atimeNs());
    out.writeInt(stat.mtimeNs());
  }

  private static FileStat readStat(DataInput in) throws IOException {
    return new FileStat(
        in.readLong(),
        TYPES[in.readByte()],
        in.readShort(),
        in.readInt(),
        in.readInt(),
        in.readLong(),
        /* links= */ 1,
        in.readLong(),
        in.readLong(),
        /* ctimeMs= */ 0,
        in.readInt(),
        in.readInt(),
        /* ctimeNs= */ 0,
        /* device= */ 0);
  }
}
