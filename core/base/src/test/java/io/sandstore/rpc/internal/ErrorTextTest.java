package io.sandstore.rpc.internal;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.ClosedChannelException;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.FileSystemLoopException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.NotLinkException;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ErrorTextTest {

  @Test
  void fileErrorWithoutReasonIsDescribedInWords() {
    assertThat(
            Stream.of(
                    new NoSuchFileException("a"),
                    new AccessDeniedException("a"),
                    new FileAlreadyExistsException("a"),
                    new DirectoryNotEmptyException("a"),
                    new NotDirectoryException("a"),
                    new NotLinkException("a"),
                    new FileSystemLoopException("a"),
                    new FileSystemException("a"))
                .map(ErrorText::of))
        .containsExactly(
            "a: no such file or directory",
            "a: permission denied",
            "a: already exists",
            "a: directory not empty",
            "a: not a directory",
            "a: not a symbolic link",
            "a: too many levels of symbolic links",
            "a: file system error");
  }

  @Test
  void ownReasonOrMessageIsKept() {
    assertThat(ErrorText.of(new NoSuchFileException("a", null, "create it")))
        .isEqualTo("a: create it");
    assertThat(ErrorText.of(new IOException("cannot start", new TimeoutException())))
        .isEqualTo("cannot start");
  }

  @Test
  void wrapperIsDescribedByItsCause() {
    assertThat(ErrorText.of(new UncheckedIOException(new AccessDeniedException("a"))))
        .isEqualTo("a: permission denied");
    assertThat(ErrorText.of(new IOException(new TimeoutException()))).isEqualTo("timeout error");
  }

  @Test
  void exceptionWithoutMessageIsDescribedInWords() {
    assertThat(ErrorText.of(new ClosedChannelException())).isEqualTo("closed channel error");
  }

  @Test
  void invalidArgumentWithALineFeedIsReportedOnOneLine() {
    assertThat(ErrorText.of(new IllegalArgumentException("invalid template a\nb")))
        .isEqualTo("invalid template a\\nb");
  }

  @Test
  void uncheckedExceptionIsNamedWhetherWrappedOrNot() {
    assertThat(ErrorText.of(new IndexOutOfBoundsException("7")))
        .isEqualTo("internal error: java.lang.IndexOutOfBoundsException: 7");
    assertThat(ErrorText.of(new IOException(new NullPointerException())))
        .isEqualTo("internal error: java.lang.NullPointerException");
  }
}
