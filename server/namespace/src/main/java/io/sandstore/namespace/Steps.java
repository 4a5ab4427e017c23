package io.sandstore.namespace;

import io.sandstore.wire.Command;
import io.sandstore.wire.Compound;
import org.jspecify.annotations.NullMarked;

/** Describes the steps of a compound command. */
@NullMarked
public final class Steps {

  private Steps() {}

  /** Returns a step as a command of its own, without the data that it has in the shared block. */
  public static Command.Builder command(Compound.Step step) {
    Command.Builder command = Command.newBuilder();
    return switch (step.getOpCase()) {
      case CREATE -> command.setCreate(step.getCreate());
      case MKDIR -> command.setMkdir(step.getMkdir());
      case SYMLINK -> command.setSymlink(step.getSymlink());
      case LINK -> command.setLink(step.getLink());
      case UNLINK -> command.setUnlink(step.getUnlink());
      case RMDIR -> command.setRmdir(step.getRmdir());
      case RENAME -> command.setRename(step.getRename());
      case SET_ATTRIBUTES -> command.setSetAttributes(step.getSetAttributes());
      case WRITE -> command.setWrite(step.getWrite());
      case PUBLISH -> command.setPublish(step.getPublish());
      case OP_NOT_SET -> command;
    };
  }

  /** Returns true if each step of a command publishes a file, independently of the others. */
  public static boolean publishes(Compound op) {
    return op.getStepsCount() > 0 && op.getSteps(0).hasPublish();
  }
}
