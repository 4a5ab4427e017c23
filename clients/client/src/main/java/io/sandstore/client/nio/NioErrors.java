package io.sandstore.client.nio;

import io.sandstore.rpc.PosixException;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import org.jspecify.annotations.Nullable;

/** Translates POSIX errors into the exception types of java.nio.file. */
final class NioErrors {

  private NioErrors() {}

  static FileSystemException translate(String path, PosixException e) {
    return translate(path, null, e);
  }

  /**
   * @param other the target of a copy or move, or null
   */
  static FileSystemException translate(String path, @Nullable String other, PosixException e) {
    String existing = other == null ? path : other;
    FileSystemException translated =
        switch (e.errno()) {
          case ENOENT -> new NoSuchFileException(path, other, null);
          case EEXIST -> new FileAlreadyExistsException(existing);
          case ENOTEMPTY -> new DirectoryNotEmptyException(existing);
          case ENOTDIR -> new NotDirectoryException(path);
          case EACCES -> new AccessDeniedException(path, other, null);
          default -> new FileSystemException(path, other, e.errno() + ": " + e.getMessage());
        };
    translated.initCause(e);
    return translated;
  }
}
