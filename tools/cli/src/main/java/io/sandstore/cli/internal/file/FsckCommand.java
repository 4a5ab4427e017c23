package io.sandstore.cli.internal.file;

import io.sandstore.cli.internal.connection.FileCommand;
import io.sandstore.cli.internal.output.ExitCode;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.client.SandstoreClient;
import io.sandstore.text.Escapes;
import io.sandstore.text.internal.Text;
import io.sandstore.trees.check.CheckReport;
import io.sandstore.trees.check.CheckReport.Finding;
import io.sandstore.trees.check.CheckReport.Severity;
import io.sandstore.trees.check.Diagnostics;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code fsck}. */
@Command(
    description = {
      "Checks a running cluster: references, link counts, quota totals and snapshots on every",
      "node, that the nodes agree, and that every replica exists. Changes no file. Needs the",
      "admin role. Exits with 65 if it finds damage, with 75 if it could not check every node,",
      "and with 3 if it finds bad replicas but no lost data.",
      "See docs/operations/fsck.md."
    })
public final class FsckCommand extends FileCommand {
  @Parameters(
      arity = "0..1",
      paramLabel = "PATH",
      description = "check only the data of this file or tree (default: all, with snapshots)")
  String path = "/";

  @Option(names = "--read", description = "also verify every byte of every replica")
  boolean read;

  @Option(names = "--data-only", description = "skip the metadata, which is always checked whole")
  boolean dataOnly;

  @Option(
      names = "--limit",
      paramLabel = "N",
      description = "list at most this many damaged files, up to 100000 (default: 1000)")
  int limit = Diagnostics.Options.EVERYTHING.filesMax();

  @Option(names = "--json", description = "print JSON")
  boolean json;

  @Option(
      names = {"-q", "--quiet"},
      description = "show no progress")
  boolean quiet;

  @Override
  protected void run(SandstoreClient client) throws IOException {
    var options = new Diagnostics.Options(absolute(path), !dataOnly, read, limit);
    CheckProgress line = new CheckProgress(System.err, Output.isTerminal(), System::nanoTime);
    CheckReport report;
    try {
      report = new Diagnostics(client).check(options, quiet ? (_, _, _) -> {} : line);
    } finally {
      line.clear();
    }
    FileRemedies remedies = new FileRemedies(client);
    List<Map<String, Object>> findings = new ArrayList<>();
    for (Finding finding : report.findings()) {
      FileRemedies.Remedy remedy = remedies.of(finding);
      if (json) {
        findings.add(fields(finding, remedy));
      } else {
        print(finding, remedy);
      }
    }
    Result result = Result.of(report);
    exitCode = result.exitCode;
    if (json) {
      Output.json(fields(options, report, result, findings));
    } else {
      summarize(report, result);
    }
  }

  private enum Result {
    CLEAN(ExitCode.DONE, "no damage found"),
    DEGRADED(ExitCode.DEGRADED, "no data is lost, but replicas need repair"),
    INCOMPLETE(ExitCode.TRY_AGAIN, "the check is incomplete"),
    DAMAGED(ExitCode.DATA, "damage found");

    private final ExitCode exitCode;
    private final String text;

    Result(ExitCode exitCode, String text) {
      this.exitCode = exitCode;
      this.text = text;
    }

    static Result of(CheckReport report) {
      if (report.has(Severity.DAMAGE)) {
        return DAMAGED;
      }
      if (report.has(Severity.INCOMPLETE)) {
        return INCOMPLETE;
      }
      return report.has(Severity.DEGRADED) ? DEGRADED : CLEAN;
    }
  }

  private static String word(Enum<?> value) {
    return value.name().toLowerCase(Locale.ROOT);
  }

  private static void print(Finding finding, FileRemedies.Remedy remedy) {
    String where = finding.nodes().isEmpty() ? "" : " on " + String.join(", ", finding.nodes());
    String file =
        finding.path().isEmpty() && finding.inode() != 0
            ? "inode " + finding.inode()
            : finding.path();
    System.out.println(
        Escapes.value(
            "%s [%s]%s: %s%s"
                .formatted(
                    word(finding.severity()),
                    finding.code(),
                    where,
                    file.isEmpty() ? "" : file + ": ",
                    finding.message())));
    if (!remedy.text().isEmpty()) {
      System.out.println("  " + Escapes.value(remedy.text()));
    }
  }

  private void summarize(CheckReport report, Result result) {
    System.out.printf(
        "%s: %s%d blocks (%s) on %d node%s; %s%n",
        result.text,
        dataOnly ? "" : report.rows() + " metadata rows and ",
        report.blocks(),
        Text.bytes(report.bytes()),
        report.nodes().size(),
        report.nodes().size() == 1 ? "" : "s",
        read ? "replicas were read" : "--read also verifies their bytes");
  }

  private static Map<String, Object> fields(Finding finding, FileRemedies.Remedy remedy) {
    Map<String, Object> fields = new LinkedHashMap<>();
    fields.put("severity", word(finding.severity()));
    fields.put("code", finding.code());
    fields.put("message", finding.message());
    fields.put("path", finding.path());
    fields.put("inode", finding.inode());
    fields.put("nodes", finding.nodes());
    fields.put("remedy", remedy.text());
    fields.put("intact_version", remedy.intactVersion());
    return fields;
  }

  private static Map<String, Object> fields(
      Diagnostics.Options options,
      CheckReport report,
      Result result,
      List<Map<String, Object>> findings) {
    Map<String, Object> fields = new LinkedHashMap<>();
    fields.put("result", word(result));
    fields.put("path", options.path());
    fields.put("metadata", options.metadata());
    fields.put("read", options.read());
    fields.put("nodes", report.nodes());
    fields.put("rows", report.rows());
    fields.put("blocks", report.blocks());
    fields.put("bytes", report.bytes());
    fields.put("findings", findings);
    return fields;
  }
}
