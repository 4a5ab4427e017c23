package io.sandstore.cli.internal.transfer;

import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.BucketImport;
import io.sandstore.s3.HubOrigin;
import io.sandstore.s3.HubSource;
import io.sandstore.trees.model.HashedFile;
import io.sandstore.trees.model.Publisher;
import io.sandstore.trees.model.TargetTree;
import io.sandstore.trees.model.Transfer;
import io.sandstore.trees.model.VersionIndex;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/** Runs {@code import} for an {@code hf://} URL. */
record HubImport(ImportCommands options, SandstoreClient client, String url) {

  /**
   * @param directory empty to publish the files under the repository's name
   */
  void run(Optional<String> directory) throws IOException, InterruptedException {
    HubOrigin origin = HubOrigin.parse(url);
    Map<String, Object> fields = new HashMap<>();
    HubSource source;
    List<HashedFile> copied;
    String summary;
    try (Phases phases = new Phases(client, options.parallel, options::bar)) {
      source = open(origin, phases.transfer);
      if (directory.isPresent()) {
        copied = new TargetTree(phases.transfer, directory.get()).update(source);
        summary = "verified commit " + source.commit();
      } else {
        Publisher.Result result = phases.publish(origin.name(), source, labels(origin, source));
        copied = result.copied();
        summary = "published " + origin.name() + "@" + result.version().id();
        fields.put("version", result.version().id());
      }
    }
    fields.put("commit", source.commit());
    long current = (long) source.files().size() - copied.size();
    options.print(
        new BucketImport.Report(copied.size(), HashedFile.bytes(copied), current, 0), fields);
    if (!options.json) {
      System.out.println(summary);
    }
  }

  private HubSource open(HubOrigin origin, Transfer transfer) throws IOException {
    Set<String> listed = new TreeSet<>();
    if (options.list.isPresent()) {
      listed.addAll(KeyList.read(options.list.get(), BackupPlaces::warn));
    }
    Map<String, String> environment = new HashMap<>(System.getenv());
    if (options.access.isUnsigned()) {
      environment.remove("HF_TOKEN");
    }
    HubSource source =
        new HubSource(
            origin,
            environment,
            Duration.ofSeconds(options.target.timeoutSeconds),
            path ->
                options.list.isPresent() ? listed.contains(path) : path.startsWith(options.prefix),
            transfer);
    source.files().forEach(file -> listed.remove(file.path()));
    if (!listed.isEmpty()) {
      throw new PosixException(
          Errno.ENOENT, url + " has no file '" + listed.iterator().next() + "'");
    } else if (source.files().isEmpty()) {
      throw new PosixException(Errno.ENOENT, url + " has none of the requested files");
    }
    return source;
  }

  /** Clients cache by commit, so only a complete copy may have the hub's. */
  private static Publisher.Labels labels(HubOrigin origin, HubSource source) {
    String revision = origin.revision();
    boolean isTag =
        VersionIndex.isTag(revision)
            && !(revision.length() >= 5 && source.commit().startsWith(revision));
    return new Publisher.Labels(
        Optional.of(source.commit()).filter(_ -> source.isComplete()),
        isTag ? List.of(revision) : List.of(),
        "Import " + (source.isComplete() ? "" : "part of ") + source.commit());
  }
}
