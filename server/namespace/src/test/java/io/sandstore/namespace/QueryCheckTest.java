package io.sandstore.namespace;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import io.sandstore.wire.Access;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Batch;
import io.sandstore.wire.Command;
import io.sandstore.wire.GetAccounts;
import io.sandstore.wire.GetLock;
import io.sandstore.wire.GetXattr;
import io.sandstore.wire.Layout;
import io.sandstore.wire.ListXattrs;
import io.sandstore.wire.Location;
import io.sandstore.wire.LogPosition;
import io.sandstore.wire.Lookup;
import io.sandstore.wire.LookupRanges;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Query;
import io.sandstore.wire.ReadDirectory;
import io.sandstore.wire.ReadLink;
import io.sandstore.wire.SetXattr;
import io.sandstore.wire.StatFs;
import io.sandstore.wire.Symlink;
import io.sandstore.wire.Watch;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Every field of every query with everything that fits into it: answered or refused, never thrown,
 * and nothing is changed by it.
 */
class QueryCheckTest {

  private static final long FILE = 2;

  private static Location at(String path) {
    return Location.newBuilder().setPath(path).build();
  }

  private static Namespace prepared() {
    Namespace namespace = CommandCheckTest.prepared();
    Batch batch =
        Batch.newBuilder()
            .setTimeMs(1000)
            .addCommands(
                Command.newBuilder()
                    .setSymlink(Symlink.newBuilder().setLocation(at("/link")).setTarget("/f")))
            .addCommands(
                Command.newBuilder()
                    .setSetXattr(
                        SetXattr.newBuilder()
                            .setInode(FILE)
                            .setName("user.a")
                            .setValue(ByteString.copyFromUtf8("value"))))
            .build();
    assertThat(namespace.apply(2, batch)).noneMatch(Outcome::hasFault);
    return namespace;
  }

  /** A good one of each kind, against {@link #prepared}. */
  private static List<Query> examples() {
    var range = LookupRanges.Range.newBuilder().setLocation(at("/f")).setOffset(2).setLength(5);
    return List.of(
        Query.newBuilder()
            .setLookup(Lookup.newBuilder().setLocation(at("/f")).setMask(4).setNoFollow(true))
            .build(),
        Query.newBuilder().setLookup(Lookup.newBuilder().setInode(FILE)).build(),
        Query.newBuilder().setLookupRanges(LookupRanges.newBuilder().addRanges(range)).build(),
        Query.newBuilder()
            .setReadDirectory(
                ReadDirectory.newBuilder().setLocation(at("/")).setAfter("d").setLimit(2))
            .build(),
        Query.newBuilder()
            .setLayout(Layout.newBuilder().setInode(FILE).setOffset(2).setLength(5))
            .build(),
        Query.newBuilder().setReadLink(ReadLink.newBuilder().setLocation(at("/link"))).build(),
        Query.newBuilder()
            .setGetAccounts(GetAccounts.newBuilder().setLike(AccountsTest.user("ann", "user")))
            .build(),
        Query.newBuilder().setStatFs(StatFs.getDefaultInstance()).build(),
        TestTrees.query("list_schedules { directory { path: '/d' } after { directory: 1 } }"),
        TestTrees.query("get_held_space {}"),
        TestTrees.query("get_grants { location { path: '/f' } after: 'a' }"),
        TestTrees.query("inspect { extents { inode: 1 offset: 1 } }"),
        TestTrees.query("inspect { blocks { ids: 1 } }"),
        TestTrees.query("inspect { parents { ids: 2 } }"),
        TestTrees.query("inspect { versions { ids: 2 } }"),
        TestTrees.query("inspect { names { directory: 1 after: 'a' inodes: 2 } }"),
        TestTrees.query("stat_fs { location { path: '/d' } }"),
        TestTrees.query("list_snapshots { directory { path: '/t' } after: 'a' }"),
        TestTrees.query("describe_tree { directory { path: '/w' } version: true }"),
        TestTrees.query("diff_trees { before { path: '/' } now { path: '/d' } after: 'd/a' }"),
        TestTrees.query(
            "list_clone_changes { workspace { path: '/w' } source { path: '/t' } after: 'a' }"),
        TestTrees.query("check_deletion { location { path: '/w' } }"),
        TestTrees.query("read_tree { pending { directory: 1 levels: 2 } limit: 9 }"),
        TestTrees.query("list_quotas { after: 1 }"),
        Query.newBuilder()
            .setGetXattr(GetXattr.newBuilder().setLocation(at("/f")).setName("user.a"))
            .build(),
        Query.newBuilder().setListXattrs(ListXattrs.newBuilder().setLocation(at("/f"))).build(),
        Query.newBuilder().setAccess(Access.newBuilder().setLocation(at("/f")).setMask(6)).build(),
        Query.newBuilder()
            .setGetLock(GetLock.newBuilder().setInode(FILE).setStart(3).setLength(4))
            .build(),
        Query.newBuilder()
            .setGetLock(GetLock.newBuilder().setInode(FILE).setSession(1).setTicket(1).setWaitMs(9))
            .build(),
        Query.newBuilder()
            .setWatch(
                Watch.newBuilder()
                    .setLocation(at("/"))
                    .setRecursive(true)
                    .setLimit(1)
                    .setAfter(LogPosition.newBuilder().setIndex(1).setCommand(1)))
            .build());
  }

  @Test
  void thereIsAnExampleOfEveryQueryAndEachIsAnswered() {
    List<Query.OpCase> known =
        Arrays.stream(Query.OpCase.values()).filter(c -> c != Query.OpCase.OP_NOT_SET).toList();
    assertThat(examples().stream().map(Query::getOpCase).distinct())
        .containsExactlyInAnyOrderElementsOf(known);
    Namespace namespace = prepared();
    for (Query query : examples()) {
      assertThat(namespace.ask(query).hasFault()).as("%s", query).isFalse();
    }
  }

  @Test
  void everyFieldOfEveryQueryMayHoldAnything() {
    Namespace namespace = prepared();
    final long before = namespace.digest();
    int refused = 0;
    for (Query example : examples()) {
      for (Message odd : CommandCheckTest.variants(example)) {
        Answer answer = namespace.ask((Query) odd);
        refused += answer.hasFault() ? 1 : 0;
      }
    }
    assertThat(refused).isGreaterThan(50);
    assertThat(namespace.digest()).isEqualTo(before);
  }
}
