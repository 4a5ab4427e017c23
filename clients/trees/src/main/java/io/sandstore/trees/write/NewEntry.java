package io.sandstore.trees.write;

import io.sandstore.client.FileStat;
import io.sandstore.client.internal.tree.EntryName;
import io.sandstore.client.internal.tree.NewAttributes;

/**
 * An entry to create. By default it gets no further attributes, and replaces nothing.
 *
 * @param mode the mode until it gets its attributes
 * @param linkTarget empty unless it is a symbolic link
 * @param device 0 unless it is a device
 */
public record NewEntry(
    EntryName at,
    FileStat.Type type,
    int mode,
    String linkTarget,
    long device,
    NewAttributes attributes,
    Existing existing) {

  public static NewEntry file(EntryName at, int mode) {
    return node(at, FileStat.Type.FILE, mode, 0);
  }

  public static NewEntry directory(EntryName at, int mode) {
    return node(at, FileStat.Type.DIRECTORY, mode, 0);
  }

  public static NewEntry symlink(EntryName at, String target) {
    return new NewEntry(at, FileStat.Type.SYMLINK, 0, target, 0, NewAttributes.NONE, Existing.KEEP);
  }

  /** Describes a FIFO, socket or device. */
  public static NewEntry node(EntryName at, FileStat.Type type, int mode, long device) {
    return new NewEntry(at, type, mode, "", device, NewAttributes.NONE, Existing.KEEP);
  }

  public NewEntry with(NewAttributes others) {
    return new NewEntry(at, type, mode, linkTarget, device, others, existing);
  }

  public NewEntry with(Existing policy) {
    return new NewEntry(at, type, mode, linkTarget, device, attributes, policy);
  }
}
