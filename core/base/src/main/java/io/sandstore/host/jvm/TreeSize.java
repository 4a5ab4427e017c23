package io.sandstore.host.jvm;

import io.sandstore.host.DiskFile;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.HashSet;
import java.util.Set;

/** Adds up the files of a tree that may change meanwhile, each rounded up to a disk block. */
final class TreeSize extends SimpleFileVisitor<Path> {

  /** Bounds the memory. Only RocksDB's checkpoints have hard links, and far fewer files. */
  private static final int REMEMBERED_FILES_MAX = 1 << 16;

  private final Set<Object> seen = new HashSet<>();
  private long bytes;

  private TreeSize() {}

  /** Counts hard links once, and skips what is deleted or inaccessible, such as lost+found. */
  static long of(Path path) throws IOException {
    TreeSize size = new TreeSize();
    Files.walkFileTree(path, size);
    return size.bytes;
  }

  @Override
  public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
    Object key = attributes.fileKey();
    if (key == null || seen.size() >= REMEMBERED_FILES_MAX || seen.add(key)) {
      bytes += Math.ceilDiv(attributes.size(), DiskFile.BLOCK_BYTES) * DiskFile.BLOCK_BYTES;
    }
    return FileVisitResult.CONTINUE;
  }

  @Override
  public FileVisitResult visitFileFailed(Path file, IOException failure) throws IOException {
    if (failure instanceof NoSuchFileException || failure instanceof AccessDeniedException) {
      return FileVisitResult.CONTINUE;
    }
    throw failure;
  }
}
