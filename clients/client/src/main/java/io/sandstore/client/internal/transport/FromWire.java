package io.sandstore.client.internal.transport;

import io.sandstore.client.DirectoryPage;
import io.sandstore.client.FileStat;
import io.sandstore.client.LockHolder;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.FileLock;
import io.sandstore.wire.FileType;

/** Converts the messages of the protocol to the values of the API. */
public final class FromWire {

  private FromWire() {}

  public static FileStat stat(Attributes a) {
    FileType type = a.getType();
    return new FileStat(
        a.getInode(),
        switch (type) {
          case REGULAR, FILE_TYPE_UNKNOWN, UNRECOGNIZED -> FileStat.Type.FILE;
          case DIRECTORY -> FileStat.Type.DIRECTORY;
          case SYMLINK -> FileStat.Type.SYMLINK;
          case FIFO -> FileStat.Type.FIFO;
          case SOCKET -> FileStat.Type.SOCKET;
          case CHARACTER_DEVICE -> FileStat.Type.CHARACTER_DEVICE;
          case BLOCK_DEVICE -> FileStat.Type.BLOCK_DEVICE;
        },
        a.getMode(),
        a.getUid(),
        a.getGid(),
        a.getSize(),
        a.getLinks(),
        a.getAtimeMs(),
        a.getMtimeMs(),
        a.getCtimeMs(),
        a.getAtimeNs(),
        a.getMtimeNs(),
        a.getCtimeNs(),
        a.getDevice());
  }

  public static DirectoryPage page(Answer answer) {
    var entries =
        answer.getEntriesList().stream()
            .map(e -> new DirectoryPage.Entry(e.getName(), stat(e.getAttributes())));
    return new DirectoryPage(entries.toList(), answer.getMore());
  }

  public static LockHolder holder(FileLock lock, boolean own) {
    return new LockHolder(
        own,
        lock.getSession(),
        lock.getWhole(),
        lock.getShared(),
        lock.getStart(),
        lock.getLength(),
        lock.getWaiting());
  }
}
