package io.sandstore.trees.copy;

import io.sandstore.host.internal.IoTask;
import java.io.IOException;
import java.util.List;
import java.util.function.LongConsumer;

/**
 * Writes one side of a copy. A link that the user named as the target is followed. One inside the
 * target never is, because another user may have placed it there.
 *
 * <p>The error of one path goes to the {@link EntryFailures}, except in {@link #write}. A directory
 * that fails is dropped from the plan, and nothing is written below its path.
 */
interface CopyTarget {
  /** Checks the plan's removals and makes them undoable, before anything is changed. */
  default void prepare() throws IOException {}

  void remove(Spool.Cursor<CopyStep> steps) throws IOException;

  /**
   * Creates links, and directories that their owner can fill.
   *
   * @param unfinished receives an ATTRIBUTES step for each LEAVE step
   */
  void create(Spool.Cursor<CopyStep> steps, Spool.Sink<CopyStep> unfinished) throws IOException;

  /** Returns true if a small file may be passed to {@link #writeBatch}. */
  boolean batches(CopyStep file) throws IOException;

  /**
   * Returns the files that remain for {@link #write}, which reports their errors. Thread-safe.
   *
   * @param directories waits until they exist. The data can be transferred before that
   */
  List<CopyStep> writeBatch(List<CopyStep> files, IoTask directories) throws IOException;

  /**
   * Copies one file, whatever is at its path now. It can be repeated. Thread-safe.
   *
   * @param reached receives the offsets up to which the file is copied
   */
  void write(CopyStep file, LongConsumer reached) throws IOException;

  void setAttributes(Spool.Cursor<CopyStep> steps) throws IOException;
}
