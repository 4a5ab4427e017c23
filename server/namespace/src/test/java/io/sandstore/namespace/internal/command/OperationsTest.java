package io.sandstore.namespace.internal.command;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.wire.Command;
import io.sandstore.wire.Compact;
import io.sandstore.wire.Compound;
import io.sandstore.wire.LockFile;
import io.sandstore.wire.Merge;
import io.sandstore.wire.NewExtent;
import io.sandstore.wire.RetainOrphans;
import io.sandstore.wire.Write;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class OperationsTest {
  private static Stream<Command> emptyCommands() {
    return Command.getDescriptor().getOneofs().getFirst().getFields().stream()
        .map(
            op ->
                Command.newBuilder()
                    .setField(op, Command.getDefaultInstance().getField(op))
                    .build());
  }

  private static void assertOnly(Predicate<Operation<?>> property, String commands) {
    assertThat(
            emptyCommands()
                .filter(command -> property.test(Operations.of(command)))
                .map(command -> command.getOpCase().name()))
        .containsExactlyInAnyOrder(commands.split(" "));
  }

  @Test
  void everyCommandSelectsTheClassOfItsMessage() {
    assertThat(emptyCommands())
        .allSatisfy(
            command ->
                assertThat(command.getAllFields().values())
                    .containsExactly(Operations.of(command).op));
  }

  @Test
  void privilegedCommandsNeedTheirRoles() {
    assertOnly(
        op -> op.roles().equals(Operation.ADMINS),
        "SET_ACCOUNT COPY_TREE SET_QUOTA ADVANCE_QUOTAS");
    assertOnly(
        op -> op.roles().equals(Operation.NODES),
        "ALLOCATE_BLOCKS RAISE_BLOCK_FLOOR ADD_HOLDER MOVE_HOLDER EXPIRE_SESSIONS EXPIRE_LOCKS"
            + " REAP_ORPHANS EVICT MERGE COMPACT RAISE_LEVEL RUN_SCHEDULE RECORD_LOSS");
  }

  @Test
  void readersNeitherLockExclusivelyNorHoldBlocks() {
    Command.Builder command = Command.newBuilder();
    LockFile.Builder lock = LockFile.newBuilder().setHow(LockFile.How.WAIT);
    assertThat(Operations.of(command.setLockFile(lock).build()).roles())
        .isEqualTo(Operation.WRITERS);
    assertThat(Operations.of(command.setLockFile(lock.setShared(true)).build()).roles())
        .isEqualTo(Operation.READERS);
    command.setRetainOrphans(RetainOrphans.newBuilder().setLowestBlock(1));
    assertThat(Operations.of(command.build()).roles()).isEqualTo(Operation.WRITERS);
  }

  @Test
  void everyCopyingCommandAcceptsALowerHeapLimit() {
    assertOnly(
        op ->
            op.heapLimit().isPresent()
                && Operations.of(op.withHeapLimit(7)).heapLimit().orElseThrow() == 7,
        "SET_SCHEDULE RUN_SCHEDULE TRIGGER_SCHEDULE "
            + "COPY_TREE CREATE_SNAPSHOT RESTORE_SNAPSHOT CLONE_TREE PROMOTE_CLONE");
  }

  @Test
  void everyNewBlockGetsItsNewLocation() throws Exception {
    List<Command> expected = withBlocksAt(7);
    for (int i = 0; i < expected.size(); i++) {
      Operation<?> operation = Operations.of(withBlocksAt(3).get(i));
      assertThat(operation.hasNewBlocks()).isTrue();
      assertThat(operation.withReplicas((_, _, where) -> where | 4)).isEqualTo(expected.get(i));
    }
  }

  private static List<Command> withBlocksAt(long where) {
    NewExtent block = NewExtent.newBuilder().setWhere(where).build();
    Command.Builder command = Command.newBuilder().setSession(1);
    return List.of(
        command.setWrite(Write.newBuilder().addExtents(block).addExtents(block)).build(),
        command.setCompound(Compound.newBuilder().setBlock(block)).build(),
        command.setMerge(Merge.newBuilder().setWhere(where)).build(),
        command.setCompact(Compact.newBuilder().setWhere(where)).build());
  }
}
