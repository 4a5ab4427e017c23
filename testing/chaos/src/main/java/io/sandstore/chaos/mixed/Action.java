package io.sandstore.chaos.mixed;

/** A call to the system under test. */
interface Action {
  void run() throws Exception;
}
