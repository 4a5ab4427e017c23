package io.sandstore.node.internal.disk;

import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** Passes every call to another disk. */
abstract class ForwardingDisk implements Disk {

  private final Disk disk;

  ForwardingDisk(Disk disk) {
    this.disk = disk;
  }

  @Override
  public DiskFile open(String path, boolean create) throws IOException {
    return disk.open(path, create);
  }

  @Override
  public DiskFile openDirect(String path, boolean create) throws IOException {
    return disk.openDirect(path, create);
  }

  @Override
  public DiskFile openUncached(String path) throws IOException {
    return disk.openUncached(path);
  }

  @Override
  public void willRead(String path, long position, int length) {
    disk.willRead(path, position, length);
  }

  @Override
  public void allocate(String path, int bytes) throws IOException {
    disk.allocate(path, bytes);
  }

  @Override
  public List<String> list(String directory) throws IOException {
    return disk.list(directory);
  }

  @Override
  public boolean exists(String path) {
    return disk.exists(path);
  }

  @Override
  public void delete(String path) throws IOException {
    disk.delete(path);
  }

  @Override
  public void rename(String from, String to) throws IOException {
    disk.rename(from, to);
  }

  @Override
  public void forceDirectory(String directory) throws IOException {
    disk.forceDirectory(directory);
  }

  @Override
  public void forgetDirectories() {
    disk.forgetDirectories();
  }

  @Override
  public void forceAll() throws IOException {
    disk.forceAll();
  }

  @Override
  public long freeBytes() throws IOException {
    return disk.freeBytes();
  }

  @Override
  public long totalBytes() throws IOException {
    return disk.totalBytes();
  }

  @Override
  public String id() {
    return disk.id();
  }

  @Override
  public Optional<Path> directory() {
    return disk.directory();
  }

  @Override
  public long withheldBytes() throws IOException {
    return disk.withheldBytes();
  }

  @Override
  public long usedBytes(String path) throws IOException {
    return disk.usedBytes(path);
  }

  @Override
  public boolean sharesSpaceWith(String absolutePath) {
    return disk.sharesSpaceWith(absolutePath);
  }

  @Override
  public long totalFiles() throws IOException {
    return disk.totalFiles();
  }

  @Override
  public long freeFiles() throws IOException {
    return disk.freeFiles();
  }
}
