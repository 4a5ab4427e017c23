package io.sandstore.programs;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.apache.commons.compress.archivers.zip.ZipArchiveEntry;
import org.apache.commons.compress.archivers.zip.ZipArchiveOutputStream;
import org.apache.commons.compress.archivers.zip.ZipFile;

/** Archives that are written, read and changed where they lie. */
final class Archives {

  private Archives() {}

  /** Commons Compress, which goes back to a header when it knows an entry's size. */
  static Program compress(int files) {
    return new Program() {
      @Override
      public String name() {
        return "Commons Compress";
      }

      @Override
      public void run(Path directory, Findings findings) throws Exception {
        Path tree = Trees.make(directory.resolve("tree"), files);
        Path zip = directory.resolve("tree.zip");
        findings.part("zip %,d files to a Path".formatted(files), () -> pack(tree, zip));
        Path back = Files.createDirectory(directory.resolve("back"));
        findings.part("unzip them", () -> unpack(zip, back));
      }
    };
  }

  private static String pack(Path tree, Path zip) throws IOException {
    try (ZipArchiveOutputStream out = new ZipArchiveOutputStream(zip);
        Stream<Path> walk = Files.walk(tree)) {
      for (Path path : walk.filter(Files::isRegularFile).sorted().toList()) {
        out.putArchiveEntry(new ZipArchiveEntry(tree.relativize(path).toString()));
        Files.copy(path, out);
        out.closeArchiveEntry();
      }
    }
    return Files.size(zip) + " bytes";
  }

  private static String unpack(Path zip, Path into) throws IOException {
    try (ZipFile file = ZipFile.builder().setPath(zip).get()) {
      for (ZipArchiveEntry entry : Collections.list(file.getEntries())) {
        Path path = into.resolve(entry.getName());
        Files.createDirectories(path.getParent());
        try (InputStream in = file.getInputStream(entry)) {
          Files.copy(in, path);
        }
      }
    }
    return Trees.describe(into);
  }

  /** The JDK's zipfs: an archive as a file system of its own, changed and written anew. */
  static Program zipfs(int files) {
    return new Program() {
      @Override
      public String name() {
        return "JDK's zipfs";
      }

      @Override
      public void run(Path directory, Findings findings) throws Exception {
        Path tree = Trees.make(directory.resolve("tree"), files);
        Path zip = directory.resolve("tree.zip");
        findings.part(
            "copy %,d files into an archive".formatted(files),
            () -> {
              try (FileSystem archive =
                  FileSystems.newFileSystem(
                      zip, Map.of("create", "true", "enablePosixFileAttributes", "true"))) {
                copy(tree, archive.getPath("/tree"));
              }
              return "done";
            });
        findings.part(
            "change it, read it",
            () -> {
              try (FileSystem archive = FileSystems.newFileSystem(zip)) {
                Files.delete(archive.getPath("/tree/large"));
                Files.writeString(archive.getPath("/tree/new"), "more");
              }
              try (FileSystem archive = FileSystems.newFileSystem(zip)) {
                return Trees.describe(archive.getPath("/tree"));
              }
            });
      }
    };
  }

  private static void copy(Path from, Path to) throws IOException {
    List<Path> all;
    try (Stream<Path> walk = Files.walk(from)) {
      all = walk.sorted().toList();
    }
    for (Path path : all) {
      Path target = to.resolve(from.relativize(path).toString());
      if (Files.isDirectory(path)) {
        Files.createDirectories(target);
      } else {
        try (OutputStream out = Files.newOutputStream(target)) {
          Files.copy(path, out);
        }
      }
    }
  }
}
