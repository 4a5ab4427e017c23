package io.sandstore.backup;

/** Hears how far a long work is. Called by several threads. */
public interface Progress {

  /** Before anything else: what there is to do. */
  void begins(long bytes, long files);

  /** Adds to the totals of {@link #begins}, for work that is discovered while it runs. */
  default void grows(long bytes, long files) {}

  /** Reports whether the totals are still growing. They are final unless this says otherwise. */
  default void provisional(boolean provisional) {}

  void bytes(long more);

  void file();

  /** Nobody wants to know. */
  Progress NONE =
      new Progress() {
        @Override
        public void begins(long bytes, long files) {}

        @Override
        public void bytes(long more) {}

        @Override
        public void file() {}
      };
}
