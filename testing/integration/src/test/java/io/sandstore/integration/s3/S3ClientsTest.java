package io.sandstore.integration.s3;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.sandstore.integration.TestCluster;
import io.sandstore.s3.Gateway;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Debian's clients copy a tree into a bucket and back; those that are missing are left out. */
@Tag("long")
@Tag("clients")
class S3ClientsTest {

  private static final int MULTIPART = 20_000_000;
  private static final int SECONDS = 120;

  @TempDir private static Path directory;
  private static S3Door door;
  private static Path tree;

  @BeforeAll
  static void start() throws Exception {
    tree = Files.createDirectories(directory.resolve("tree"));
    Files.createDirectories(tree.resolve("sub dir/deeper"));
    Files.writeString(tree.resolve("plain"), "text");
    Files.writeString(tree.resolve("empty"), "");
    Files.writeString(tree.resolve("sub dir/\u00fc+%20&.txt"), "odd");
    Files.write(tree.resolve("sub dir/deeper/big"), TestCluster.content(1, MULTIPART));
    door = new S3Door(directory.resolve("cluster"));
  }

  @AfterAll
  static void stop() throws Exception {
    if (door != null) {
      door.close();
    }
  }

  private static boolean runs(String... words) throws Exception {
    try {
      return new ProcessBuilder(words)
              .redirectOutput(ProcessBuilder.Redirect.DISCARD)
              .redirectError(ProcessBuilder.Redirect.DISCARD)
              .start()
              .waitFor()
          == 0;
    } catch (IOException e) {
      return false;
    }
  }

  /** Runs a script of the shell, which ends at the first failure. */
  private static String sh(String script) throws Exception {
    Path said = Files.createTempFile(directory, "said", ".log");
    ProcessBuilder builder = new ProcessBuilder("bash", "-ec", script);
    Map<String, String> environment = builder.environment();
    environment.keySet().removeAll(List.of("AWS_CA_BUNDLE", "http_proxy", "HTTP_PROXY"));
    environment.put("AWS_ACCESS_KEY_ID", S3Door.KEY);
    environment.put("AWS_SECRET_ACCESS_KEY", S3Door.SECRET);
    environment.put("AWS_DEFAULT_REGION", "us-east-1");
    environment.put("AWS_EC2_METADATA_DISABLED", "true");
    environment.put("LC_ALL", "C.UTF-8");
    environment.put("URL", door.address());
    environment.put("HOSTPORT", "127.0.0.1:" + door.gateway.port());
    Process process =
        builder
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .redirectOutput(said.toFile())
            .start();
    boolean ended = process.waitFor(SECONDS, TimeUnit.SECONDS);
    if (!ended) {
      process.destroyForcibly();
    }
    assertThat(ended && process.exitValue() == 0).as(Files.readString(said)).isTrue();
    return Files.readString(said);
  }

  @Test
  void awsCopiesATreeThereAndBack() throws Exception {
    assumeTrue(runs("aws", "--version"), "no awscli here");
    sh(
        """
        s3() { aws --endpoint-url "$URL" s3 "$@" --no-progress; }
        aws --endpoint-url "$URL" s3 mb s3://by-aws
        s3 cp --recursive tree s3://by-aws/t
        s3 sync s3://by-aws/t aws-back
        diff -r tree aws-back
        s3 sync --delete tree/'sub dir' s3://by-aws/t
        ! aws --endpoint-url "$URL" s3 ls s3://by-aws/t/plain
        """);
  }

  /** Over HTTPS, aws sends unsigned chunks with a trailer. Python 3.13 sets the strict flag. */
  @Test
  void clientsTrustTheClusterCaOverHttps() throws Exception {
    assumeTrue(runs("aws", "--version") && runs("rclone", "version"), "no awscli or rclone here");
    try (Gateway https = door.startHttps()) {
      sh(
          "URL=https://127.0.0.1:%d CA='%s'\n"
                  .formatted(https.port(), door.httpsCertificate().resolve("ca.pem"))
              + """
              AWS_CA_BUNDLE=$CA aws --endpoint-url "$URL" s3 mb s3://over-https
              AWS_CA_BUNDLE=$CA aws --endpoint-url "$URL" s3 cp --recursive tree s3://over-https/t
              export RCLONE_CONFIG=/dev/null RCLONE_S3_PROVIDER=Other RCLONE_S3_ENV_AUTH=true RCLONE_S3_ENDPOINT="$URL"
              rclone --ca-cert "$CA" copy :s3:over-https/t https-back
              diff -r tree https-back
              python3 - "$CA" "$URL/-/healthz" <<'END'
              import ssl, sys, urllib.request
              context = ssl.create_default_context(cafile=sys.argv[1])
              context.verify_flags |= ssl.VERIFY_X509_STRICT
              opener = urllib.request.build_opener(
                  urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context))
              assert opener.open(sys.argv[2]).read() == b"ok\\n"
              END
              """);
    }
  }

  @Test
  void rcloneFindsNoDifference() throws Exception {
    assumeTrue(runs("rclone", "version"), "no rclone here");
    sh(
        """
        export RCLONE_CONFIG=/dev/null RCLONE_S3_PROVIDER=Other RCLONE_S3_ENV_AUTH=true RCLONE_S3_ENDPOINT="$URL"
        rclone copy tree :s3:by-rclone/t
        rclone check tree :s3:by-rclone/t
        rclone copy :s3:by-rclone/t rclone-back
        diff -r tree rclone-back
        rclone purge :s3:by-rclone
        """);
  }

  @Test
  void s3cmdCopiesATreeThereAndBack() throws Exception {
    assumeTrue(runs("s3cmd", "--version"), "no s3cmd here");
    sh(
        """
        s3() { s3cmd -c /dev/null --no-ssl --host="$HOSTPORT" --host-bucket="$HOSTPORT" --no-progress \\
          --access_key="$AWS_ACCESS_KEY_ID" --secret_key="$AWS_SECRET_ACCESS_KEY" "$@"; }
        s3 mb s3://by-s3cmd
        s3 put -r tree/ s3://by-s3cmd/t/
        mkdir s3cmd-back
        s3 get -r s3://by-s3cmd/t/ s3cmd-back/
        diff -r tree s3cmd-back
        s3 del -r --force s3://by-s3cmd/
        s3 rb s3://by-s3cmd
        """);
  }

  @Test
  void boto3UploadsListsAndSignsLinks() throws Exception {
    assumeTrue(runs("python3", "-c", "import boto3"), "no boto3 here");
    String said =
        sh(
            """
            cat > boto.py <<'END'
            import boto3, os, urllib.request
            from botocore.config import Config
            s3 = boto3.client('s3', endpoint_url=os.environ['URL'],
                              config=Config(signature_version='s3v4', s3={'addressing_style': 'path'}))
            s3.create_bucket(Bucket='by-boto')
            s3.upload_file('tree/sub dir/deeper/big', 'by-boto', 'a/big', ExtraArgs={'Metadata': {'k': 'v'}})
            s3.download_file('by-boto', 'a/big', 'boto-back')
            assert open('boto-back', 'rb').read() == open('tree/sub dir/deeper/big', 'rb').read()
            assert s3.head_object(Bucket='by-boto', Key='a/big')['Metadata'] == {'k': 'v'}
            s3.copy_object(Bucket='by-boto', Key='b', CopySource={'Bucket': 'by-boto', 'Key': 'a/big'})
            s3.put_object(Bucket='by-boto', Key='c', Body=b'linked')
            link = s3.generate_presigned_url('get_object', Params={'Bucket': 'by-boto', 'Key': 'c'})
            print(urllib.request.urlopen(link).read().decode())
            print([o['Key'] for o in s3.list_objects(Bucket='by-boto')['Contents']])
            END
            python3 boto.py
            """);
    assertThat(said).contains("linked").contains("['a/big', 'b', 'c']");
  }

  @Test
  void s3fsMountsABucket() throws Exception {
    assumeTrue(runs("s3fs", "--version"), "no s3fs here");
    assumeTrue(runs("sh", "-c", "test $(id -u) = 0 -a -w /dev/fuse"), "no root, or no FUSE");
    door.s3.createBucket(b -> b.bucket("by-s3fs"));
    sh(
        """
        (umask 077; echo "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" > s3fs.keys)
        mkdir mnt
        s3fs by-s3fs mnt -o url="$URL",use_path_request_style,passwd_file=s3fs.keys
        trap 'umount mnt' EXIT
        cp -r tree mnt/t
        diff -r tree mnt/t
        mv mnt/t/plain mnt/t/moved
        test "$(cat mnt/t/moved)" = text
        rm -r mnt/t
        test -z "$(ls mnt)"
        """);
  }
}
