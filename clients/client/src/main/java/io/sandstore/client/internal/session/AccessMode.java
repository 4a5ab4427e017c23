package io.sandstore.client.internal.session;

/** The operations that an open file allows. */
public record AccessMode(boolean readable, boolean writable, boolean append) {}
