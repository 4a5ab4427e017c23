package io.sandstore.client.internal.io;

/**
 * Takes buffers back from other open files when one file runs short. Neither method waits for
 * another file's lock, so the caller may hold its own.
 */
public interface BufferReclaimer {

  /**
   * Starts the upload of the fullest block buffer that an idle file holds, unless enough uploads
   * are in flight.
   */
  void reclaimWriteBuffer();

  /**
   * Tries to acquire one of the read-ahead permits. If none is free, other readers release what
   * exceeds their fair share, and idle readers release everything.
   *
   * @param handleId the {@code SandFile.id} of the file that reads
   */
  boolean tryAcquireReadAhead(long handleId);
}
