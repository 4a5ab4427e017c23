package io.sandstore.console;

import io.sandstore.client.FileStat;

/**
 * A file of any type, as the front end shows it.
 *
 * @param modified milliseconds since 1970
 * @param inode as text, which JavaScript cannot round
 */
record FileInfo(
    String path, FileStat.Type type, long size, int mode, long uid, long modified, String inode) {
  static FileInfo of(String path, FileStat stat) {
    long uid = Integer.toUnsignedLong(stat.uid());
    return new FileInfo(
        path,
        stat.type(),
        stat.size(),
        stat.mode(),
        uid,
        stat.mtimeMs(),
        Long.toString(stat.inode()));
  }
}
