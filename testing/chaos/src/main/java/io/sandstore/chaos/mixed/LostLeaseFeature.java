package io.sandstore.chaos.mixed;

import com.google.protobuf.ByteString;
import io.sandstore.chaos.mixed.Client.InPlace.Write;
import io.sandstore.rpc.PosixException;
import java.util.List;

/** Pauses the write-back mount with a change pending. Another client's later write must survive. */
final class LostLeaseFeature implements Feature {

  private static final String FILE = World.SCRATCH + "/own/file";

  @Override
  public int period() {
    return 500;
  }

  @Override
  public boolean isReady(World world) {
    return !world.faulty;
  }

  @Override
  public void run(World world) throws Exception {
    // The mount often commits before the signal arrives.
    ProcessHandle first = world.clients.writeBack.process();
    for (int i = 0; i < 3 && first.isAlive(); i++) {
      pauseAndWrite(world);
    }
  }

  private static void pauseAndWrite(World world) throws Exception {
    MountClient mount = world.clients.writeBack;
    JavaClient admin = world.clients.admin;
    admin.mkdirShared(World.SCRATCH);
    mount.mkdir(Tree.parent(FILE));
    mount.put(FILE, world.bytes(100));
    mount.put(FILE + ".new", world.bytes(100));
    mount.sync();
    String pending = world.pick(List.of("put", "write", "rename", "unlink"));
    Client other = world.pick(List.<Client>of(admin, world.clients.s3(Actor.ADMIN)));
    world.journal.log(
        "pause the write-back mount after " + pending + ", and write as " + other.label());
    switch (pending) {
      case "put" -> mount.put(FILE, world.bytes(200));
      case "write" -> mount.write(FILE, List.of(new Write(50, world.bytes(100))));
      case "rename" -> mount.rename(FILE + ".new", FILE);
      default -> mount.unlink(FILE);
    }
    ByteString newer = world.bytes(300);
    Libc.signal(mount.process(), Libc.SIGSTOP);
    other.put(FILE, newer);
    Libc.signal(mount.process(), Libc.SIGCONT);
    try {
      mount.sync();
    } catch (PosixException e) {
      // Later calls would report this permitted loss too.
      world.journal.log("  " + e.getMessage());
      mount.killAndRestart();
    }
    world.journal.check(
        world.exists(FILE) && admin.read(FILE).equals(newer),
        "a paused write-back mount destroyed newer data with its " + pending);
    admin.removeTree(World.SCRATCH);
  }
}
