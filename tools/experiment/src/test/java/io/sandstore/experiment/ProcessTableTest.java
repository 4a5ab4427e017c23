package io.sandstore.experiment;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

/** Process 10 is ours, and process 2 is a thread of the kernel. */
class ProcessTableTest {

  private static String process(int id, int parent, int user, int system, int userOfChildren) {
    return "%d (a) b (c) S %d 1 1 0 -1 %d 0 0 0 0 %d %d %d 0 20 0 1 0 5 0 0 18446744073709551615 0 0 0 0\n"
        .formatted(id, parent, id == 2 ? 0x208040 : 0x400100, user, system, userOfChildren);
  }

  private static ProcessTable table(int user, int system, String... processes) throws IOException {
    return ProcessTable.parse(
        "boot\ncpu  %d 0 %d 0 0 0 0 0 0 0\n%s".formatted(user, system, String.join("", processes)),
        Set.of(10L));
  }

  @Test
  void ourDescendantsAndTheKernelsThreadsAreNotOtherPrograms() throws IOException {
    ProcessTable before = table(0, 0, process(2, 0, 0, 0, 0), process(10, 1, 0, 0, 0));
    ProcessTable after =
        table(
            500,
            300,
            process(2, 0, 0, 150, 0),
            process(10, 1, 100, 50, 0),
            process(11, 10, 300, 80, 0));
    assertThat(after.othersSince(before)).contains(100L + 20);
  }

  @Test
  void childThatHasExitedStillCountsAsOurs() throws IOException {
    ProcessTable before = table(300, 0, process(10, 1, 0, 0, 0), process(11, 10, 300, 0, 0));
    assertThat(table(400, 0, process(10, 1, 0, 0, 400)).othersSince(before)).contains(0L);
  }

  @Test
  void systemTimeIsIgnoredWhereTheKernelsThreadsAreHidden() throws IOException {
    ProcessTable before = table(0, 0, process(10, 1, 0, 0, 0));
    assertThat(table(130, 900, process(10, 1, 100, 0, 0)).othersSince(before)).contains(30L);
  }

  @Test
  void intervalInWhichOneOfOurPodsExitedIsUnknown() throws IOException {
    assertThat(table(900, 0).othersSince(table(500, 0, process(10, 1, 500, 0, 0)))).isEmpty();
  }

  @Test
  void loadOnTheSameKernelOutsideTheNodeIsOurs() throws IOException {
    ProcessTable before = table(0, 0).with(table(0, 0, process(10, 1, 0, 0, 0)));
    ProcessTable after = table(100, 0).with(table(100, 0, process(10, 1, 90, 0, 0)));
    assertThat(after.othersSince(before)).contains(10L);
  }

  @Test
  @EnabledOnOs(OS.LINUX)
  void tableOfThisMachineHasThisProcess() throws IOException {
    ProcessTable table = ProcessTable.ofThisMachine();
    assertThat(table.ours()).containsOnlyKeys(ProcessHandle.current().pid());
    assertThat(table.ours().values()).allMatch(ticks -> ticks.user() > 0);
  }

  @Test
  void timesOfMacOsAreParsed() {
    assertThat(OtherLoad.parsePs("    1  93:07.25\n  412   0:00,50\n"))
        .isEqualTo(Map.of(1L, 5587.25, 412L, 0.5));
  }
}
