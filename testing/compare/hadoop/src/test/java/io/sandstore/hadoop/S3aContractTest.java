package io.sandstore.hadoop;

import io.sandstore.client.ClientConfig;
import io.sandstore.client.SandstoreClient;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.s3.AccessKeys;
import io.sandstore.s3.Gateway;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.contract.AbstractBondedFSContract;
import org.apache.hadoop.fs.contract.AbstractContractBulkDeleteTest;
import org.apache.hadoop.fs.contract.AbstractContractContentSummaryTest;
import org.apache.hadoop.fs.contract.AbstractContractCopyFromLocalTest;
import org.apache.hadoop.fs.contract.AbstractContractCreateTest;
import org.apache.hadoop.fs.contract.AbstractContractDeleteTest;
import org.apache.hadoop.fs.contract.AbstractContractEtagTest;
import org.apache.hadoop.fs.contract.AbstractContractGetFileStatusTest;
import org.apache.hadoop.fs.contract.AbstractContractMkdirTest;
import org.apache.hadoop.fs.contract.AbstractContractMultipartUploaderTest;
import org.apache.hadoop.fs.contract.AbstractContractOpenTest;
import org.apache.hadoop.fs.contract.AbstractContractRenameTest;
import org.apache.hadoop.fs.contract.AbstractContractRootDirectoryTest;
import org.apache.hadoop.fs.contract.AbstractContractSeekTest;
import org.apache.hadoop.fs.contract.AbstractContractUnbufferTest;
import org.apache.hadoop.fs.contract.AbstractContractVectoredReadTest;
import org.apache.hadoop.fs.contract.AbstractFSContract;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Disabled;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * What Hadoop expects of a file system, asked of its S3A on a gateway before three nodes. Hadoop
 * publishes the tests, but not how S3A takes part in them: that is here.
 */
@Tag("long")
@Tag("hadoop")
class S3aContractTest {

  private static final String BUCKET = "contract";

  /** Of objects that are deleted at once. */
  private static final int PAGE = 20;

  private static final int BASE_PORT = 11000 + (int) (ProcessHandle.current().pid() % 1800) * 10;

  @TempDir private static Path directory;
  private static LocalCluster nodes;
  private static SandstoreClient client;
  private static Gateway gateway;

  @BeforeAll
  static void start() throws Exception {
    nodes = new LocalCluster(directory, BASE_PORT, Map.of());
    nodes.startAll();
    nodes.awaitPrimary(3, Duration.ofMinutes(4));
    client = new SandstoreClient(JvmHost.create(16), ClientConfig.of(nodes.seeds()));
    client.mkdirs("/" + BUCKET);
    gateway =
        Gateway.start(
            client,
            AccessKeys.parse(List.of("key secret"), "test"),
            new Gateway.Options("127.0.0.1:0", "/", "", 512, Duration.ofDays(7)));
  }

  @AfterAll
  static void stop() throws Exception {
    if (gateway != null) {
      gateway.close();
      client.close();
    }
    for (String name : nodes.names()) {
      if (nodes.process(name).isPresent()) {
        nodes.kill(name);
      }
    }
  }

  private static AbstractFSContract contract(Configuration configuration) {
    configuration.set("fs.contract.test.fs.s3a", "s3a://" + BUCKET);
    configuration.set("fs.s3a.endpoint", "http://127.0.0.1:" + gateway.port());
    configuration.set("fs.s3a.endpoint.region", "us-east-1");
    configuration.set("fs.s3a.path.style.access", "true");
    configuration.set("fs.s3a.access.key", "key");
    configuration.set("fs.s3a.secret.key", "secret");
    configuration.setInt("fs.s3a.bulk.delete.page.size", PAGE);
    configuration.set("hadoop.tmp.dir", directory.resolve("hadoop").toString());
    // What S3A says that it can do.
    for (String yes :
        List.of(
            "test.root-tests-enabled",
            "is-blobstore",
            "create-visibility-delayed",
            "is-case-sensitive",
            "rename-creates-dest-dirs",
            "rename-remove-dest-if-empty-dir",
            "supports-getfilestatus",
            "supports-seek",
            "supports-seek-on-closed-file",
            "rejects-seek-past-eof",
            "supports-strict-exceptions")) {
      configuration.set("fs.contract." + yes, "true");
    }
    configuration.set("fs.contract.test.random-seek-count", "10");
    return new AbstractBondedFSContract(configuration) {
      @Override
      public String getScheme() {
        return "s3a";
      }
    };
  }

  @Nested
  class BulkDelete extends AbstractContractBulkDeleteTest {
    @Override
    protected int getExpectedPageSize() {
      return PAGE;
    }

    @Disabled("S3A leaves directories as they are")
    @Override
    @Test
    public void testDeletePathsDirectory() {}

    @Disabled("S3A leaves directories as they are")
    @Override
    @Test
    public void testBulkDeleteParentDirectoryWithDirectories() {}

    @Disabled("S3A leaves directories as they are")
    @Override
    @Test
    public void testBulkDeleteParentDirectoryWithFiles() {}

    @Override
    protected AbstractFSContract createContract(Configuration configuration) {
      return contract(configuration);
    }
  }

  @Nested
  class ContentSummary extends AbstractContractContentSummaryTest {
    @Override
    protected AbstractFSContract createContract(Configuration configuration) {
      return contract(configuration);
    }
  }

  @Nested
  class CopyFromLocal extends AbstractContractCopyFromLocalTest {
    @Override
    protected AbstractFSContract createContract(Configuration configuration) {
      return contract(configuration);
    }
  }

  @Nested
  class Create extends AbstractContractCreateTest {
    @Override
    protected AbstractFSContract createContract(Configuration configuration) {
      return contract(configuration);
    }
  }

  @Nested
  class Delete extends AbstractContractDeleteTest {
    @Override
    protected AbstractFSContract createContract(Configuration configuration) {
      return contract(configuration);
    }
  }

  @Nested
  class Etag extends AbstractContractEtagTest {
    @Override
    protected AbstractFSContract createContract(Configuration configuration) {
      return contract(configuration);
    }
  }

  @Nested
  class GetFileStatus extends AbstractContractGetFileStatusTest {
    @Override
    protected AbstractFSContract createContract(Configuration configuration) {
      return contract(configuration);
    }
  }

  @Nested
  class Mkdir extends AbstractContractMkdirTest {
    @Override
    protected AbstractFSContract createContract(Configuration configuration) {
      return contract(configuration);
    }
  }

  @Nested
  class MultipartUploader extends AbstractContractMultipartUploaderTest {
    @Override
    protected int getTestPayloadCount() {
      return 3;
    }

    @Disabled("an object and a directory may have one name")
    @Override
    @Test
    public void testDirectoryInTheWay() {}

    @Disabled("expects that an upload can be aborted twice")
    @Override
    @Test
    public void testMultipartUploadAbort() {}

    @Override
    protected boolean supportsConcurrentUploadsToSamePath() {
      return true;
    }

    @Override
    protected boolean finalizeConsumesUploadIdImmediately() {
      return false;
    }

    @Override
    protected int partSizeInBytes() {
      return 5 << 20;
    }

    @Override
    protected AbstractFSContract createContract(Configuration configuration) {
      return contract(configuration);
    }
  }

  @Nested
  class Open extends AbstractContractOpenTest {
    /** S3A says so of all files. */
    @Override
    protected boolean areZeroByteFilesEncrypted() {
      return true;
    }

    @Override
    protected AbstractFSContract createContract(Configuration configuration) {
      return contract(configuration);
    }
  }

  @Nested
  class Rename extends AbstractContractRenameTest {
    @Disabled("S3A refuses it")
    @Override
    @Test
    public void testRenameDirIntoExistingDir() {}

    @Disabled("S3A allows it")
    @Override
    @Test
    public void testRenameFileUnderFileSubdir() {}

    @Override
    protected AbstractFSContract createContract(Configuration configuration) {
      return contract(configuration);
    }
  }

  @Nested
  class RootDirectory extends AbstractContractRootDirectoryTest {
    @Disabled("S3A says false instead of an error")
    @Override
    @Test
    public void testRmNonEmptyRootDirNonRecursive() {}

    @Override
    protected AbstractFSContract createContract(Configuration configuration) {
      return contract(configuration);
    }
  }

  @Nested
  class Seek extends AbstractContractSeekTest {
    @Override
    protected AbstractFSContract createContract(Configuration configuration) {
      return contract(configuration);
    }
  }

  @Nested
  class Unbuffer extends AbstractContractUnbufferTest {
    @Override
    protected AbstractFSContract createContract(Configuration configuration) {
      return contract(configuration);
    }
  }

  @Nested
  class VectoredRead extends AbstractContractVectoredReadTest {
    @Disabled("S3A refuses them before it reads")
    @Override
    @Test
    public void testEOFRanges() {}

    @Disabled("S3A refuses it before it reads")
    @Override
    @Test
    public void testVectoredReadWholeFilePlusOne() {}

    @Disabled("S3A refuses it by another exception")
    @Override
    @Test
    public void testNegativeOffsetRange() {}

    VectoredRead() {
      super("array");
    }

    @Override
    protected AbstractFSContract createContract(Configuration configuration) {
      return contract(configuration);
    }
  }
}
