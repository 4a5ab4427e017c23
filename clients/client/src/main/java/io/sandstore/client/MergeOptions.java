package io.sandstore.client;

import java.util.Map;

/**
 * The choices for a {@link MergePlan}.
 *
 * @param landIgnored whether the workspace's changes to files that git ignores land. A file that
 *     both sides have changed is then a conflict
 * @param resolutions by the path of a conflict, relative to the workspace
 */
public record MergeOptions(boolean landIgnored, Map<String, Resolution> resolutions) {

  /** Ignored files do not land, and no conflict is resolved. */
  public static final MergeOptions DEFAULT = new MergeOptions(false, Map.of());

  public MergeOptions {
    resolutions = Map.copyOf(resolutions);
  }

  public MergeOptions withLandIgnored(boolean land) {
    return new MergeOptions(land, resolutions);
  }

  public MergeOptions withResolutions(Map<String, Resolution> chosen) {
    return new MergeOptions(landIgnored, chosen);
  }
}
