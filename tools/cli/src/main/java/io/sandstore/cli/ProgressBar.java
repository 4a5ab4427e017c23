package io.sandstore.cli;

/** Keeps the released signatures of {@link TreeCopy}. Other packages can only pass null for it. */
final class ProgressBar {}
