package io.sandstore.cli.internal.transfer;

import io.sandstore.cli.internal.connection.OriginOptions;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.cli.internal.output.ProgressBar;
import io.sandstore.client.SandstoreClient;
import io.sandstore.s3.Attachment;
import io.sandstore.s3.BucketImport;
import io.sandstore.s3.HubOrigin;
import io.sandstore.s3.Origin;
import io.sandstore.text.internal.Text;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.trees.ClusterFiles;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The commands that copy from another S3-compatible store, or from a hub. */
public abstract class ImportCommands extends BackupPlaces {

  private static final String ACCESS =
      "AWS_ENDPOINT_URL, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY select the other store; a public bucket needs no key. Current copies are skipped, so the same command resumes or updates a copy.";

  @Option(
      names = "--prefix",
      paramLabel = "TEXT",
      description = "copy only the keys that start with this")
  String prefix = "";

  @Option(
      names = "--list",
      paramLabel = "FILE",
      description =
          "copy only the keys in this file, one per line and taken literally; at most 64 MiB")
  Optional<Path> list = Optional.empty();

  @Mixin final OriginOptions access = new OriginOptions();

  /** Copies some objects of an origin. */
  interface Selection {
    BucketImport.Report copy(BucketImport run) throws IOException, InterruptedException;
  }

  /** Validates the options, and returns the origin. Sends no request. */
  Origin origin(String url) {
    checkOptions();
    return access.origin(url);
  }

  void checkOptions() {
    checkParallel();
    if (list.isPresent() && !prefix.isEmpty()) {
      throw new IllegalArgumentException("give either --prefix or --list, not both");
    }
  }

  BucketImport.Report copySelected(BucketImport run) throws IOException, InterruptedException {
    return list.isPresent()
        ? run.copyKeys(KeyList.read(list.get(), BackupPlaces::warn))
        : run.copyPrefix(prefix);
  }

  void copy(SandstoreClient client, Origin origin, String directory, String title, Selection keys)
      throws IOException, InterruptedException {
    BucketImport.Report report;
    try (ProgressBar bar = bar(title)) {
      BucketImport run =
          new BucketImport(
              client, origin, directory, parallel, bar, failure -> fail("not copied: " + failure));
      report = keys.copy(run);
    }
    print(report, Map.of());
  }

  /** Prints the summary, and fails if anything was not copied. */
  void print(BucketImport.Report report, Map<String, Object> moreFields) throws IOException {
    if (json) {
      Map<String, Object> fields = new TreeMap<>(moreFields);
      fields.put("copied", report.copied());
      fields.put("bytes", report.bytes());
      fields.put("current", report.current());
      fields.put("failed", report.failed());
      Output.json(fields);
    } else {
      System.out.printf(
          "copied %s, %s; %d already current%n",
          count(report.copied(), "object"), Text.bytes(report.bytes()), report.current());
    }
    if (report.failed() > 0) {
      throw new IOException(
          count(report.failed(), "object")
              + " could not be copied; to retry, run the same command again");
    }
  }

  @Command(
      description =
          "Copy a bucket, a prefix or one object from another store into a directory, replacing files that differ. "
              + ACCESS
              + " From hf://, it copies one commit from the hub at HF_ENDPOINT with HF_TOKEN, and verifies every file.")
  public static final class Import extends ImportCommands {
    @Parameters(
        index = "0",
        paramLabel = "ORIGIN",
        description =
            "s3://BUCKET, s3://BUCKET/PREFIX, s3://BUCKET/KEY or hf://[datasets/]ORG/NAME[@REVISION]")
    String from = "";

    @Parameters(
        index = "1",
        arity = "0..1",
        paramLabel = "TARGET",
        description = "directory in the cluster; without it, hf:// is published under its name")
    @Nullable String to;

    @Override
    protected void run(SandstoreClient client) throws IOException, InterruptedException {
      if (HubOrigin.isUrl(from)) {
        checkOptions();
        new HubImport(this, client, from)
            .run(to == null ? Optional.empty() : Optional.of(directory(client, to)));
      } else if (to == null) {
        throw new IllegalArgumentException("TARGET is missing: name a directory such as /data");
      } else {
        copyFromBucket(client, to);
      }
    }

    private static String directory(SandstoreClient client, String to) throws IOException {
      String directory = absolute(to);
      for (String above = directory; !above.isEmpty(); above = ClusterPaths.parent(above)) {
        if (Attachment.originOf(client, above).isPresent()) {
          throw new IllegalArgumentException(
              above + " is an attached bucket, whose files can be evicted: use prefetch");
        }
      }
      return directory;
    }

    private void copyFromBucket(SandstoreClient client, String to)
        throws IOException, InterruptedException {
      String directory = directory(client, to);
      Origin origin = origin(from);
      boolean mayBeKey = !from.endsWith("/") && prefix.isEmpty() && list.isEmpty();
      Optional<Origin.SingleObject> single = mayBeKey ? origin.singleObject() : Optional.empty();
      if (single.isPresent()) {
        copyObject(client, single.get(), directory, to.endsWith("/"));
      } else {
        copy(client, origin, directory, "import", this::copySelected);
      }
    }

    /** The object keeps its name. A target that ends with that name is the file itself. */
    private void copyObject(
        SandstoreClient client, Origin.SingleObject object, String path, boolean slash)
        throws IOException, InterruptedException {
      boolean isFile =
          !slash
              && ClusterPaths.name(path).equals(object.name())
              && !ClusterFiles.isDirectory(client, path);
      String directory = isFile ? absolute("/" + ClusterPaths.parent(path)) : path;
      Selection one = run -> run.copyKey(object.name(), object.size());
      copy(client, object.parent(), directory, "import", one);
    }
  }

  @Command(
      description =
          "Fill a bucket that was attached with 'sandstore s3 --attach' from its origin. " + ACCESS)
  public static final class Prefetch extends ImportCommands {
    @Parameters(paramLabel = "BUCKET", description = "the bucket's directory in the cluster")
    String bucket = "";

    @Override
    protected void run(SandstoreClient client) throws IOException, InterruptedException {
      String directory = absolute(bucket);
      String url =
          Attachment.originOf(client, directory)
              .orElseThrow(
                  () ->
                      new IllegalArgumentException(
                          directory
                              + " is not an attached bucket: see 'sandstore s3 --attach'; for part of one, use --prefix"));
      copy(client, origin(url), directory, "prefetch", this::copySelected);
    }
  }
}
