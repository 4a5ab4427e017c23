package io.sandstore.namespace.internal.table;

import com.google.protobuf.ByteString;

/** The tables that grow with the number of files. The profile decides where they are stored. */
public record Tables(
    Table<Long, Inode> inodes,
    Table<Keys.Dentry, Long> dentries,
    Table<Keys.Offset, Keys.Run> extents,
    Table<Long, Keys.Block> blocks,
    Table<Keys.Xattr, ByteString> xattrs,
    Table<Saved.Key, Object> saved,
    Table<Saved.Indexed, Boolean> savedIndex) {}
