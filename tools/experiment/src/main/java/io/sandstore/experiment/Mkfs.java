package io.sandstore.experiment;

import io.sandstore.bench.internal.load.Shell;
import java.io.IOException;
import java.util.Optional;

/**
 * Runs a substrate's mkfs on the machine that has the disk, or in a container if the machine lacks
 * the program. It never installs anything on the machine.
 *
 * @param container a disposable, privileged Debian container on that machine
 */
record Mkfs(Shell machine, Optional<Shell> container) {

  static final Mkfs LOCAL = new Mkfs(Shell.HERE, Optional.empty());

  /** Prints the first error if it fails. */
  private static final String INSTALL =
      """
      export DEBIAN_FRONTEND=noninteractive
      apt() { timeout 240 apt-get -qq -o Acquire::http::Timeout=20 -o Acquire::Retries=1 "$@"; }
      output=$({ apt update --error-on=any && apt install -y --no-install-recommends -- "$1"; } 2>&1) ||
        echo "${output:-apt-get timed out}" | grep -m1 -E '^E:|timed out' || true
      """;

  /** The container has its own /dev, which lacks a device that is newer than the container. */
  private static final String CREATE_DEVICE =
      """
      mkdir -p "${1%/*}"
      rm -f "$1"
      mknod -m 600 "$1" b $((0x${2%:*})) $((0x${2#*:}))
      """;

  /**
   * Installs the substrate's package in the container if necessary.
   *
   * @return why the program is unavailable, with the remedy; empty if it is available
   */
  String provide(Substrate substrate) throws IOException {
    if (substrate.isPlain() || machine.has(substrate.program())) {
      return "";
    }
    String program = substrate.program();
    String wanted = substrate.debianPackage();
    if (container.isEmpty()) {
      return program + " is missing" + (wanted.isEmpty() ? "" : ": apt install " + wanted);
    }
    Shell pod = container.get();
    if (pod.has(program)) {
      return "";
    }
    String missing = program + " is missing on the Kubernetes node";
    if (wanted.isEmpty()) {
      return "%s: name its Debian package in the substrate %s, as 'package = NAME'"
          .formatted(missing, substrate.name());
    }
    System.out.printf("%s; installing %s in the experiment's pod%n", missing, wanted);
    String errors = pod.script(INSTALL, wanted);
    if (pod.has(program)) {
      return "";
    }
    return "%s, and the experiment's pod cannot install it (%s): on the node, run 'apt install %s'"
        .formatted(missing, errors.isEmpty() ? "not in the package" : errors, wanted);
  }

  /** Creates the file system on a device of the machine. Call {@link #provide} first. */
  void format(Substrate substrate, String device) throws IOException {
    Shell shell = machine;
    if (container.isPresent() && !machine.has(substrate.program())) {
      shell = container.get();
      shell.script(CREATE_DEVICE, device, machine.run("stat", "-L", "-c", "%t:%T", device));
    }
    shell.run(substrate.mkfsOn(device));
  }
}
