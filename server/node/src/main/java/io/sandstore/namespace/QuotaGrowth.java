package io.sandstore.namespace;

import io.sandstore.wire.Allocate;
import io.sandstore.wire.Command;
import io.sandstore.wire.Compound;
import io.sandstore.wire.Location;
import io.sandstore.wire.MutateOrBuilder;
import io.sandstore.wire.NewExtent;
import io.sandstore.wire.SetAttributes;
import io.sandstore.wire.Write;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * A forecast of what a command adds to the quotas of a project and a user. It only decides how much
 * is evicted beforehand; {@link QuotaDemand} enforces the limits.
 */
record QuotaGrowth(int project, int uid, long bytes, long files) {

  /** Covers the commands that create and write files. */
  static List<QuotaGrowth> of(NamespaceState state, MutateOrBuilder request) {
    Command command = request.getCommand();
    List<QuotaGrowth> all = new ArrayList<>();
    try {
      Access caller = Callers.identify(state, request.hasCredentials(), request.getCredentials());
      of(state.tree, caller, command, 0).ifPresent(all::add);
      for (Compound.Step step : command.getCompound().getStepsList()) {
        of(state.tree, caller, Steps.command(step).build(), step.getBlockLength())
            .ifPresent(all::add);
      }
    } catch (Refused refused) {
      // The rest is rejected as well, or depends on an earlier step.
    }
    return all;
  }

  private static Optional<QuotaGrowth> of(
      Tree tree, Access caller, Command command, long sharedBytes) {
    if (caller instanceof Confined user && !command.hasCompound()) {
      user.check(command);
    }
    return switch (command.getOpCase()) {
      case CREATE ->
          command.getCreate().getNoCreate()
              ? Optional.empty()
              : named(tree, caller, command.getCreate().getLocation(), 0);
      case MKDIR -> named(tree, caller, command.getMkdir().getLocation(), 0);
      case SYMLINK -> named(tree, caller, command.getSymlink().getLocation(), 0);
      case PUBLISH ->
          command.getPublish().getInode() != 0
              ? Optional.empty()
              : named(
                  tree,
                  caller,
                  command.getPublish().getTo(),
                  sharedBytes + command.getPublish().getData().size());
      case CREATE_UNNAMED ->
          added(caller, tree.find(command.getCreateUnnamed().getDirectory(), true, caller), 0, 1);
      case ALLOCATE -> {
        Allocate op = command.getAllocate();
        yield op.getKeepSize() || op.getHow() == Allocate.How.PUNCH
            ? Optional.empty()
            : extended(tree.open(op.getInode()), op.getOffset() + op.getLength());
      }
      case SET_ATTRIBUTES -> {
        SetAttributes op = command.getSetAttributes();
        yield op.getInode() == 0
            ? Optional.empty()
            : extended(tree.open(op.getInode()), op.getSize());
      }
      case WRITE -> {
        Write op = command.getWrite();
        Inode file = tree.open(op.getInode());
        long end = op.getInlineOffset() + op.getInlineData().size() + sharedBytes;
        for (NewExtent extent : op.getExtentsList()) {
          end = Math.max(end, extent.getOffset() + extent.getLength());
        }
        yield extended(file, op.getAppend() ? file.size() + end : end);
      }
      default -> Optional.empty();
    };
  }

  private static Optional<QuotaGrowth> named(
      Tree tree, Access caller, Location location, long bytes) {
    Tree.Place place = tree.resolve(location, false, caller);
    long replaced = place.inode().map(Inode::size).orElse(0L);
    return added(
        caller, place.directory(), Math.max(0, bytes - replaced), place.inode().isEmpty() ? 1 : 0);
  }

  private static Optional<QuotaGrowth> added(
      Access caller, Inode directory, long bytes, long files) {
    caller.requireAdd(directory);
    return Optional.of(
        new QuotaGrowth(directory.project(), Callers.ids(caller).uid(), bytes, files));
  }

  private static Optional<QuotaGrowth> extended(Inode file, long end) {
    return Optional.of(
        new QuotaGrowth(file.project(), file.uid(), Math.max(0, end - file.size()), 0));
  }
}
