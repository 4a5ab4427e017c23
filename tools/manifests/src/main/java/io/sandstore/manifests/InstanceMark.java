package io.sandstore.manifests;

/** The label by which the flows recognize the objects of one deployment. */
public final class InstanceMark {

  public static final String LABEL = "sandstore.io/instance";

  /** The value in the committed manifests. */
  static final String BY_HAND = "by-hand";

  private InstanceMark() {}

  /** Changes the instance in labels, in selectors and in the arguments of containers. */
  static void change(YamlFile file, String from, String to) {
    for (YamlNode label : file.valuesOf(LABEL)) {
      if (label.text().equals(from)) {
        label.set(to);
      }
    }
    for (YamlNode node : file.nodes()) {
      if (node.text().equals("--instance=" + from)) {
        node.set("--instance=" + to);
      }
    }
  }
}
