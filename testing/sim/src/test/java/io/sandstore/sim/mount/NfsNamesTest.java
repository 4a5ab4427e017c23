package io.sandstore.sim.mount;

import static io.sandstore.sim.SimulatedNfs.assertStatus;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.BatchWriter;
import io.sandstore.client.FileStat;
import io.sandstore.client.NewFile;
import io.sandstore.sim.SimulatedNfs;
import io.sandstore.testkit.NfsClient;
import io.sandstore.testkit.NfsClient.Handle;
import io.sandstore.testkit.RpcMessage;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.text.Normalizer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Directory entries, listings and retransmitted changes through NFS. */
class NfsNamesTest {

  @Test
  void retransmittedChangeHasOneEffectAlsoWhileItIsRunning() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          RpcMessage mkdir = nfs.client.call(NfsClient.MKDIR, nfs.root).string("d").mode(0755);
          CompletableFuture<ByteBuffer> original = nfs.begin(mkdir);
          CompletableFuture<ByteBuffer> duplicate = nfs.begin(mkdir);
          assertThat(original.join().getInt(24)).isZero();
          assertThat(duplicate.join()).isEqualTo(original.join());
          assertThat(nfs.exchange(mkdir.toBytes())).isEqualTo(original.join());
          assertStatus(SimulatedNfs.EXIST, () -> nfs.client.mkdir(nfs.root, "d"));
        });
  }

  @Test
  void reusedTransactionIdWithOtherArgumentsIsANewCall() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          for (String name : List.of("a", "b")) {
            RpcMessage call = RpcMessage.call(9, RpcMessage.NFS, 3, NfsClient.MKDIR, 0);
            nfs.client.send(call.handle(nfs.root).string(name).mode(0755));
          }
          assertThat(nfs.admin.readdir("/")).hasSize(2);
        });
  }

  @Test
  void exclusiveCreateIsRecognizedAfterARestart() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          Handle file = nfs.client.createExclusively(nfs.root, "f", 42);
          nfs.restart();
          assertThat(nfs.client.createExclusively(nfs.root, "f", 42)).isEqualTo(file);
          assertStatus(SimulatedNfs.EXIST, () -> nfs.client.createExclusively(nfs.root, "f", 43));
          assertStatus(SimulatedNfs.EXIST, () -> nfs.client.create(nfs.root, "f", 0644));
        });
  }

  @Test
  void uncheckedCreateOnlyTruncatesAnExistingFile() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          nfs.put("/f", new byte[10]);
          RpcMessage create = nfs.client.call(NfsClient.CREATE, nfs.root).string("f").ints(0);
          nfs.client.send(create.ints(1, 0600, 0, 0, 1).int64(0).ints(0, 0));
          assertThat(nfs.admin.stat("/f").size()).isZero();
          assertThat(nfs.admin.stat("/f").mode()).isEqualTo(0644);
        });
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void removingEntriesWhileListingSkipsNone(boolean plus) throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          List<String> names = populate(nfs, 60);
          List<String> seen = new ArrayList<>();
          long cookie = 0;
          NfsClient.Page page;
          do {
            page = nfs.client.list(nfs.root, cookie, 1024, plus);
            for (NfsClient.Entry entry : page.entries()) {
              seen.add(entry.name());
              cookie = entry.cookie();
              if (!entry.name().startsWith(".")) {
                nfs.client.remove(nfs.root, entry.name());
              }
            }
          } while (!page.eof());
          assertThat(seen).startsWith(".", "..");
          assertThat(seen.subList(2, seen.size())).isEqualTo(names);
        });
  }

  @Test
  void cookieSurvivesARestartUnlessItsEntryIsRemoved() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          populate(nfs, 10);
          List<NfsClient.Entry> all = nfs.client.list(nfs.root, 0, 4096, false).entries();
          nfs.client.remove(nfs.root, all.get(3).name());
          nfs.restart();
          assertStatus(
              SimulatedNfs.BAD_COOKIE,
              () -> nfs.client.list(nfs.root, all.get(3).cookie(), 4096, false));
          assertThat(nfs.client.list(nfs.root, all.get(5).cookie(), 4096, true).entries())
              .isEqualTo(all.subList(6, 12));
          assertStatus(SimulatedNfs.TOOSMALL, () -> nfs.client.list(nfs.root, 0, 16, false));
        });
  }

  @Test
  void parentIsFoundAfterAMoveAndARestartAndStopsAtTheRoot() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          Handle first = nfs.client.mkdir(nfs.root, "a");
          Handle second = nfs.client.mkdir(nfs.root, "b");
          Handle child = nfs.client.mkdir(first, "c");
          assertThat(nfs.client.lookup(child, ".")).isEqualTo(child);
          assertThat(nfs.client.lookup(child, "..")).isEqualTo(first);
          nfs.admin.rename("/a/c", "/b/c");
          assertThat(nfs.client.lookup(child, "..")).isEqualTo(second);
          nfs.restart();
          assertThat(nfs.client.lookup(child, "..")).isEqualTo(second);
          assertThat(nfs.client.lookup(nfs.root, "..")).isEqualTo(nfs.root);
        });
  }

  @Test
  void composedNameFindsADecomposedOneOnlyForMacOs() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          String composed = Normalizer.normalize("café", Normalizer.Form.NFC);
          nfs.put("/" + Normalizer.normalize(composed, Normalizer.Form.NFD), new byte[3]);
          assertStatus(SimulatedNfs.NOENT, () -> nfs.client.lookup(nfs.root, composed));

          nfs.restartWith(SimulatedNfs.MACOS);
          assertThat(nfs.client.stat(nfs.client.lookup(nfs.root, composed)).size()).isEqualTo(3);
          assertStatus(SimulatedNfs.EXIST, () -> nfs.client.create(nfs.root, composed, 0644));
          nfs.client.remove(nfs.root, composed);
          assertThat(nfs.admin.readdir("/")).isEmpty();
        });
  }

  @Test
  void composedNameFindsAMixedOneBeyondTheFirstPage() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          nfs.cluster.hurryMessages();
          BatchWriter batch = new BatchWriter(nfs.admin);
          for (int i = 0; i < 1010; i++) {
            batch.add(NewFile.of("/ra" + i, new byte[0]));
          }
          batch.commit();
          nfs.put("/re\u0301sum\u00e9", new byte[1]);
          nfs.put("/r\u00e9sume\u0301s", new byte[2]);
          nfs.restartWith(SimulatedNfs.MACOS);
          assertThat(nfs.client.stat(nfs.client.lookup(nfs.root, "résumé")).size()).isEqualTo(1);
          assertThat(nfs.client.stat(nfs.client.lookup(nfs.root, "résumés")).size()).isEqualTo(2);
          assertStatus(SimulatedNfs.EXIST, () -> nfs.client.create(nfs.root, "résumé", 0644));
          assertStatus(SimulatedNfs.NOENT, () -> nfs.client.lookup(nfs.root, "résume"));
        });
  }

  @Test
  void linksAndSpecialFilesAreStored() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          NfsClient client = nfs.client;
          Handle file = client.create(nfs.root, "f", 0644);
          client.send(client.call(NfsClient.LINK, file).handle(nfs.root).string("hard"));
          assertThat(client.stat(file).links()).isEqualTo(2);

          RpcMessage symlink = client.call(NfsClient.SYMLINK, nfs.root).string("soft").mode(0777);
          Handle link = client.created(symlink.string("../f"));
          ByteBuffer reply = client.send(client.call(NfsClient.READLINK, link));
          var _ = NfsClient.optionalStat(reply);
          assertThat(new String(NfsClient.opaque(reply), StandardCharsets.UTF_8)).isEqualTo("../f");

          RpcMessage mknod = client.call(NfsClient.MKNOD, nfs.root).string("fifo").ints(7);
          assertThat(client.stat(client.created(mknod.mode(0600))).type()).isEqualTo(7);
          assertThat(nfs.admin.stat("/fifo").type()).isEqualTo(FileStat.Type.FIFO);

          client.mkdir(nfs.root, "d");
          client.send(client.call(NfsClient.RMDIR, nfs.root).string("d"));
          assertStatus(SimulatedNfs.NOENT, () -> client.lookup(nfs.root, "d"));
        });
  }

  @Test
  void fileSystemQueriesHaveTheSizesOfTheirStructures() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          var sizes = Map.of(NfsClient.FSSTAT, 52, NfsClient.FSINFO, 48, NfsClient.PATHCONF, 24);
          for (Map.Entry<Integer, Integer> size : sizes.entrySet()) {
            ByteBuffer reply = nfs.client.send(nfs.client.call(size.getKey(), nfs.root));
            var _ = NfsClient.optionalStat(reply);
            assertThat(reply.remaining()).isEqualTo(size.getValue());
          }
        });
  }

  @Test
  void guardedAttributeChangeFailsIfTheCtimeDiffers() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          Handle file = nfs.client.create(nfs.root, "f", 0644);
          RpcMessage chmod = nfs.client.call(NfsClient.SETATTR, file).mode(0600).ints(1, 5, 5);
          assertStatus(SimulatedNfs.NOT_SYNC, () -> nfs.client.send(chmod));
          assertThat(nfs.client.stat(file).mode()).isEqualTo(0644);
        });
  }

  @Test
  void repeatedLookupsSendNoQueryAndSeeARemovalByAnotherClient() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          nfs.put("/f", new byte[1]);
          nfs.sleep(Duration.ofSeconds(5));
          nfs.client.list(nfs.root, 0, 4096, true);
          Handle file = nfs.client.lookup(nfs.root, "f");
          AtomicInteger queries = new AtomicInteger();
          nfs.cluster.observe(
              sent -> {
                if (sent.from().name.equals(nfs.process())
                    && sent.header().getAsk().getQuery().hasLookup()) {
                  queries.incrementAndGet();
                }
              });
          for (int i = 0; i < 20; i++) {
            nfs.client.stat(nfs.client.lookup(nfs.root, "f"));
          }
          assertThat(queries).hasValue(0);

          nfs.admin.unlink("/f");
          assertStatus(SimulatedNfs.NOENT, () -> nfs.client.lookup(nfs.root, "f"));
          assertStatus(SimulatedNfs.STALE, () -> nfs.client.stat(file));
        });
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void handlesOfAReplacedClusterAreStaleExceptTheRoot(boolean serverRestarts) throws Exception {
    SimulatedNfs.mounted(
        Map.of("SANDSTORE_PROFILE", "chain"),
        nfs -> {
          Handle old = nfs.client.create(nfs.root, "old", 0644);
          long inode = nfs.client.stat(old).inode();
          nfs.client.write(old, 0, new byte[3], false);
          nfs.cluster.restartAll();
          if (serverRestarts) {
            nfs.restart();
          }
          nfs.cluster.awaitAll(nfs.host);
          nfs.sleep(Duration.ofSeconds(10));

          Handle file = nfs.client.create(nfs.root, "new", 0644);
          assertThat(nfs.client.stat(file).inode()).isEqualTo(inode);
          assertStatus(SimulatedNfs.STALE, () -> nfs.client.commit(old));
          assertStatus(SimulatedNfs.STALE, () -> nfs.client.write(old, 0, new byte[3], true));
          assertThat(nfs.client.stat(file).size()).isZero();
        });
  }

  /** Creates empty files in the root, and returns their names in order. */
  private static List<String> populate(SimulatedNfs nfs, int count) throws IOException {
    List<String> names = IntStream.range(100, 100 + count).mapToObj(i -> "file-" + i).toList();
    BatchWriter batch = new BatchWriter(nfs.admin);
    for (String name : names) {
      batch.add(NewFile.of("/" + name, new byte[0]));
    }
    batch.commit();
    return names;
  }
}
