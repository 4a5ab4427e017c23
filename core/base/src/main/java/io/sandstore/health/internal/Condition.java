package io.sandstore.health.internal;

/**
 * One thing that is wrong with a cluster.
 *
 * @param node the node that it concerns; empty for the whole cluster
 * @param summary one sentence
 * @param help the command or step that helps
 */
public record Condition(Code code, String node, String summary, String help) {}
