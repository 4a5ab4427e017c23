package io.sandstore.mount.internal.activity;

/**
 * The process behind a call.
 *
 * @param pid 0 if there is none, or if this stands for several processes
 */
public record Caller(int pid, String program) {}
