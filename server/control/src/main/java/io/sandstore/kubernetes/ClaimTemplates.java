package io.sandstore.kubernetes;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.sandstore.config.DiskClaim;
import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Gives the pods of a running cluster more claims, which a later rollout mounts. Claim templates
 * are immutable, so it deletes the StatefulSet without its pods and creates it again (decision
 * 141). A ConfigMap holds the StatefulSet meanwhile, and another call continues an interrupted one.
 */
public final class ClaimTemplates {

  /** Sends a request to the API server, and returns the body of a successful response. */
  @FunctionalInterface
  public interface Api {
    String send(String method, String path, String body) throws IOException, InterruptedException;
  }

  @FunctionalInterface
  private interface Condition {
    boolean holds() throws IOException, InterruptedException;
  }

  private static final ObjectMapper JSON = new ObjectMapper();
  private static final String SET = "sandstore";
  private static final String RECORD = "sandstore-claims";
  private static final String TEMPLATES = "/spec/volumeClaimTemplates";
  private static final String OF_NODES = "?labelSelector=app%3Dsandstore,component%3Dnode";
  private static final Duration POLL = Duration.ofSeconds(1);

  /** A condition on pods must hold this often in a row, like the chart's minReadySeconds. */
  private static final int STEADY_POLLS = 5;

  private final Api api;
  private final Clock clock;
  private final Duration limit;
  private final Consumer<String> progress;
  private final String sets;
  private final String core;

  /**
   * @param limit for each wait, such as for one pod
   */
  public ClaimTemplates(
      Api api, String namespace, Clock clock, Duration limit, Consumer<String> progress) {
    this.api = api;
    this.clock = clock;
    this.limit = limit;
    this.progress = progress;
    this.sets = "/apis/apps/v1/namespaces/%s/statefulsets".formatted(namespace);
    this.core = "/api/v1/namespaces/%s/".formatted(namespace);
  }

  /**
   * Makes these the claims of every pod, in addition to its data claim. Does nothing if the cluster
   * is not installed.
   *
   * @throws IllegalArgumentException if a mounted claim would be lost, or a rollout is incomplete
   */
  public void change(List<DiskClaim> wanted) throws IOException, InterruptedException {
    Optional<ObjectNode> record = find(core + "configmaps", RECORD);
    Optional<ObjectNode> live = find(sets, SET).filter(set -> !isDeleted(set));
    boolean recreates = live.map(set -> !claims(set).equals(wanted)).orElse(record.isPresent());
    if (!recreates && record.isEmpty()) {
      return;
    }
    ObjectNode set = record.isPresent() ? saved(record.get()) : live.orElseThrow();
    requireKept(live.orElse(set), wanted);
    if (record.isEmpty()) {
      requireSettled(set);
      save(set);
    }
    if (recreates && live.isPresent()) {
      await("a pod to be created again", 1, () -> !isCreatingPod(live.get()));
    }
    if (recreates) {
      recreate(live.orElse(set), live.isPresent(), wanted);
    }
    ObjectNode created = find(sets, SET).orElseThrow(() -> new IOException(SET + " was deleted"));
    restoreFieldManagers(created, set);
    replacePods(created.at("/spec/replicas").asInt(), wanted, recreates);
    api.send("DELETE", core + "configmaps/" + RECORD, "");
  }

  /** Undoes an unfinished {@link #change}, if there is one. */
  public void revert() throws IOException, InterruptedException {
    Optional<ObjectNode> record = find(core + "configmaps", RECORD);
    if (record.isPresent()) {
      change(claims(saved(record.get())));
    }
  }

  private static ObjectNode saved(JsonNode record) throws IOException {
    return JSON.readValue(record.at("/data/set").asText(), ObjectNode.class);
  }

  private static List<DiskClaim> claims(JsonNode set) {
    return set.at(TEMPLATES)
        .valueStream()
        .filter(claim -> DiskClaim.isName(name(claim)))
        .map(
            claim ->
                new DiskClaim(
                    name(claim),
                    claim.at("/spec/storageClassName").asText(),
                    gibibytes(claim.at("/spec/resources/requests/storage").asText())))
        .toList();
  }

  /** The API server rewrites 1024Gi as 1Ti. */
  private static int gibibytes(String quantity) {
    int number = Integer.parseInt(quantity.substring(0, quantity.length() - 2));
    return quantity.endsWith("Ti") ? number << 10 : number;
  }

  private static void requireKept(JsonNode set, List<DiskClaim> wanted) {
    Set<String> mounted = disks(set.at("/spec/template/spec/containers/0/volumeMounts"));
    for (DiskClaim claim : claims(set)) {
      if (mounted.contains(claim.name()) && wanted.stream().noneMatch(claim::canBecome)) {
        throw new IllegalArgumentException(
            ("%s holds data, so it must keep its place in the list, its storage class %s and at"
                    + " least %d GiB; add new disks at the end")
                .formatted(claim.name(), claim.storageClass(), claim.gibibytes()));
      }
    }
  }

  private void requireSettled(JsonNode set) throws IOException, InterruptedException {
    if (!set.at("/status/currentRevision").equals(set.at("/status/updateRevision"))) {
      throw new IllegalArgumentException(
          "cannot add a disk during a rollout: finish it without the new disk, or roll it back");
    }
    int replicas = set.at("/spec/replicas").asInt();
    await("all pods to be ready; nothing was changed", 1, () -> areReady(replicas, -1));
  }

  /** With other templates, the controller would stop before it reaches that pod. */
  private boolean isCreatingPod(JsonNode set) throws IOException, InterruptedException {
    for (int i = 0; i < set.at("/spec/replicas").asInt(); i++) {
      Optional<ObjectNode> pod = pod(SET + "-" + i);
      if (pod.isEmpty() || !hasClaims(pod.get(), claims(set))) {
        return pod.isEmpty();
      }
    }
    return false;
  }

  private static boolean hasClaims(JsonNode pod, List<DiskClaim> claims) {
    return disks(pod.at("/spec/volumes"))
        .equals(claims.stream().map(DiskClaim::name).collect(Collectors.toSet()));
  }

  private Optional<ObjectNode> pod(String name) throws IOException, InterruptedException {
    return find(core + "pods", name).filter(pod -> !isDeleted(pod));
  }

  private void save(JsonNode set) throws IOException, InterruptedException {
    ObjectNode record = JSON.createObjectNode().put("apiVersion", "v1").put("kind", "ConfigMap");
    record.putObject("metadata").put("name", RECORD).set("labels", set.at("/metadata/labels"));
    record.putObject("data").put("set", set.toString());
    api.send("POST", core + "configmaps", record.toString());
  }

  private void recreate(ObjectNode old, boolean exists, List<DiskClaim> wanted)
      throws IOException, InterruptedException {
    ObjectNode set = old.deepCopy().put("apiVersion", "apps/v1").put("kind", "StatefulSet");
    set.remove("status");
    set.withObject("/metadata").retain("name", "labels", "annotations");
    ArrayNode templates = set.withArray(TEMPLATES);
    templates.removeIf(claim -> DiskClaim.isName(name(claim)));
    JsonNode data =
        templates.valueStream().filter(c -> name(c).equals("data")).findAny().orElseThrow();
    for (DiskClaim claim : wanted) {
      ObjectNode template = data.deepCopy();
      template.withObject("/metadata").put("name", claim.name()).remove("annotations");
      template.withObject("/spec").put("storageClassName", claim.storageClass());
      template.withObject("/spec/resources/requests").put("storage", claim.gibibytes() + "Gi");
      templates.add(template);
    }
    progress.accept("recreating the StatefulSet with the new claims; its pods keep running");
    if (exists) {
      api.send("DELETE", sets + "/" + SET + "?propagationPolicy=Orphan", "");
    }
    await("the StatefulSet to release its pods", 1, () -> find(sets, SET).isEmpty());
    deleteUnboundClaims();
    api.send("POST", sets, set.toString());
  }

  /** Otherwise the next server-side apply, as by Helm 4, conflicts with the creator's fields. */
  private void restoreFieldManagers(ObjectNode created, JsonNode old)
      throws IOException, InterruptedException {
    JsonNode managers = old.at("/metadata/managedFields");
    if (!managers.isEmpty()) {
      ObjectNode set = created.put("apiVersion", "apps/v1").put("kind", "StatefulSet");
      set.withObject("/metadata")
          .<ObjectNode>set("managedFields", managers)
          .remove("resourceVersion");
      api.send("PUT", sets + "/" + SET, set.toString());
    }
  }

  /** In ascending order: the controller stops at the first pod whose claims are outdated. */
  private void replacePods(int replicas, List<DiskClaim> wanted, boolean recreated)
      throws IOException, InterruptedException {
    for (int i = 0; i < replicas; i++) {
      int ordinal = i;
      String name = SET + "-" + ordinal;
      Optional<ObjectNode> pod = pod(name);
      boolean pending = pod.isPresent() && pod.get().at("/status/phase").asText().equals("Pending");
      if (pod.isPresent() && ((pending && recreated) || !hasClaims(pod.get(), wanted))) {
        if (!pending) {
          await(
              "the other pods to be ready, so that %s can be replaced".formatted(name),
              STEADY_POLLS,
              () -> areReady(replicas, ordinal));
        }
        progress.accept(name + ": replacing");
        api.send("DELETE", core + "pods/" + name, "");
      }
      await(
          "%s to be ready; if a new claim stays Pending, repeat with another storage class or without that disk"
              .formatted(name),
          1,
          () -> pod(name).filter(ClaimTemplates::isReady).isPresent());
    }
  }

  /** The controller creates them for all pods, so they may have an earlier attempt's class. */
  private void deleteUnboundClaims() throws IOException, InterruptedException {
    String claims = core + "persistentvolumeclaims";
    for (JsonNode claim : list(claims + OF_NODES).toList()) {
      if (DiskClaim.isName(name(claim).replaceFirst("-" + SET + "-[0-9]+$", ""))
          && claim.at("/spec/volumeName").asText().isEmpty()) {
        api.send("DELETE", claims + "/" + name(claim), "");
      }
    }
  }

  private boolean areReady(int replicas, int except) throws IOException, InterruptedException {
    Set<String> ready =
        list(core + "pods" + OF_NODES)
            .filter(ClaimTemplates::isReady)
            .map(ClaimTemplates::name)
            .collect(Collectors.toSet());
    for (int i = 0; i < replicas; i++) {
      if (i != except && !ready.contains(SET + "-" + i)) {
        return false;
      }
    }
    return true;
  }

  private static boolean isReady(JsonNode pod) {
    return !isDeleted(pod)
        && pod.at("/status/conditions")
            .valueStream()
            .filter(condition -> condition.path("type").asText().equals("Ready"))
            .anyMatch(condition -> condition.path("status").asText().equals("True"));
  }

  private static boolean isDeleted(JsonNode object) {
    return object.path("metadata").hasNonNull("deletionTimestamp");
  }

  private static String name(JsonNode object) {
    return object.at("/metadata/name").asText();
  }

  /** Returns the names of the disks among volumes or mounts. */
  private static Set<String> disks(JsonNode entries) {
    return entries
        .valueStream()
        .map(entry -> entry.path("name").asText())
        .filter(DiskClaim::isName)
        .collect(Collectors.toSet());
  }

  private void await(String what, int polls, Condition condition)
      throws IOException, InterruptedException {
    Deadline deadline = clock.deadline(limit);
    for (int held = 0; (held = condition.holds() ? held + 1 : 0) < polls; clock.sleep(POLL)) {
      if (held == 0 && deadline.passed()) {
        throw new IOException("waited %d s for %s".formatted(limit.toSeconds(), what));
      }
    }
  }

  /** Lists, so that a missing object is no error. */
  private Optional<ObjectNode> find(String collection, String name)
      throws IOException, InterruptedException {
    return list(collection + "?fieldSelector=metadata.name%3D" + name).findAny();
  }

  private Stream<ObjectNode> list(String path) throws IOException, InterruptedException {
    return JSON.readTree(api.send("GET", path, ""))
        .path("items")
        .valueStream()
        .map(ObjectNode.class::cast);
  }
}
