package io.sandstore.profile;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.component.BlockMedium;
import io.sandstore.component.Component;
import io.sandstore.component.EvictionPolicy;
import io.sandstore.host.Disk;
import io.sandstore.host.Host;
import io.sandstore.replication.Profile;
import java.io.IOException;
import java.io.InputStream;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.jar.JarEntry;
import java.util.jar.JarOutputStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests how a profile names components and their options. */
class ComponentsTest {

  private static final String ALL = "blocks = tape\ncodec = zstd\neviction = size\n";

  public static class Tape implements BlockMedium.Provider {
    @Override
    public String name() {
      return "tape";
    }

    @Override
    public String description() {
      return "blocks are on tape";
    }

    @Override
    public int formatVersion() {
      return 1;
    }

    @Override
    public List<Option> options() {
      return List.of(new Option("path", "/dev/null", "the drive"));
    }

    @Override
    public BlockMedium open(Host host, Disk disk, Map<String, String> options) {
      throw new AssertionError("reading a profile must not open its medium");
    }
  }

  public static final class LaterTape extends Tape {
    @Override
    public int formatVersion() {
      return 2;
    }
  }

  public static final class Impostor extends Tape {
    @Override
    public String name() {
      return "segments";
    }
  }

  public static class Size implements EvictionPolicy.Provider {
    @Override
    public String name() {
      return "size";
    }

    @Override
    public String description() {
      return "the largest file goes first";
    }

    @Override
    public EvictionPolicy open(Map<String, String> options) {
      return (bytes, _) -> bytes;
    }
  }

  public static final class SizeWithoutItsLibrary extends Size {
    @Override
    public EvictionPolicy open(Map<String, String> options) {
      return (_, _) -> {
        throw new NoClassDefFoundError("org/example/Library");
      };
    }
  }

  private final ClassLoader original = Thread.currentThread().getContextClassLoader();

  @TempDir Path directory;

  private void install(String... classes) throws IOException {
    Path services = Files.createDirectories(directory.resolve("META-INF/services"));
    Files.write(services.resolve(Component.class.getName()), List.of(classes));
    URL[] jars = {directory.toUri().toURL()};
    Thread.currentThread().setContextClassLoader(new URLClassLoader(jars, original));
  }

  @BeforeEach
  void installComponents() throws IOException {
    install(Tape.class.getName(), Size.class.getName());
  }

  @AfterEach
  void uninstall() {
    Thread.currentThread().setContextClassLoader(original);
  }

  private static ConfiguredProfile parse(String text) {
    String log = text.contains("memory") ? "log = chain\n" : "log = raft\n";
    return ProfileFile.parse("mine.conf", "mine", (log + text).getBytes(UTF_8));
  }

  @Test
  void componentsAndOptionsReachANodeThroughItsEnvironment() {
    ConfiguredProfile mine =
        parse(ALL + "metadata = rocksdb\nreplicas = 2\nblocks.path = 'a,b:c \"$é%+'\n");
    String options = mine.ofNodes().get(Profile.OPTIONS);
    assertThat(options).matches("[-a-zA-Z0-9.:,%+]+");
    Profile deployed = Profile.of("mine", mine.line()).withOptions(options);
    assertThat(deployed).isEqualTo(mine);
    assertThat(deployed.isResizable()).isTrue();
    assertThat(deployed.eviction().rank(7, 100)).isEqualTo(7);
    assertThat(deployed.options().stream().map(option -> option.key() + "=" + option.value()))
        .containsExactly("blocks.path=a,b:c \"$é%+", "codec.level=1", "eviction=size");
  }

  @Test
  void onlyMediumCodecAndTheirVersionsChangeTheId() throws IOException {
    String id = parse(ALL).id();
    assertThat(parse("blocks = tape\ncodec = zstd\ncodec.level = 9").id()).isEqualTo(id);
    assertThat(parse("blocks = tape").id()).isNotEqualTo(id);
    assertThat(parse("blocks = files\ncodec = zstd").id()).isNotEqualTo(id);
    install(LaterTape.class.getName(), Size.class.getName());
    assertThat(parse(ALL).id()).isNotEqualTo(id);
  }

  @Test
  void defaultsAddNothingThatEarlierReleasesReject() {
    assertThat(parse("blocks = files\ncodec = none")).isEqualTo(parse("blocks = files"));
    assertThat(parse("blocks = files").ofNodes()).isEmpty();
    assertThat(parse("blocks = files\neviction = lru").eviction().rank(7, 100)).isEqualTo(100);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          blocks = disc | 2 | put its jar in extensions/
          blocks = files; codec = lz4 | 3 | codec must be none or zstd, not 'lz4'
          blocks = files; eviction = tape | 3 | eviction must be lru or size
          blocks = memory; codec = zstd | 3 | incompatible with blocks = memory
          blocks = files; codec = zstd; codec.level = 13 | 4 | from 1 to 12, not '13'
          blocks = files; codec = zstd; codec.levle = 3 | 4 | have codec.level
          blocks = files; codec.level = 3 | 3 | have none
          blocks = files; blocks.path = x | 3 | unknown option 'blocks.path'
          """)
  void errorNamesTheLineAndTheRemedy(String lines, int line, String message) {
    assertThatThrownBy(() -> parse(lines.replace("; ", "\n")))
        .hasMessageMatching("mine.conf\\D+" + line + "\\D.*")
        .hasMessageContaining(message);
  }

  @Test
  void duplicateNameIsRejectedOnlyWhereItIsUsed() throws IOException {
    install(Tape.class.getName(), LaterTape.class.getName(), Impostor.class.getName());
    assertThatThrownBy(() -> parse("blocks = tape"))
        .hasMessageContainingAll("blocks = tape is provided by both", "LaterTape");
    assertThatThrownBy(() -> parse("blocks = segments"))
        .hasMessageContainingAll("Sand Store itself", "Impostor");
    assertThat(parse("blocks = files").survivesRestart()).isTrue();
  }

  @Test
  void twoVersionsOfAJarInOneDirectoryAreRejected() throws Exception {
    String entry = Tape.class.getName().replace('.', '/') + ".class";
    byte[] code;
    try (InputStream in = original.getResourceAsStream(entry)) {
      code = in.readAllBytes();
    }
    List<URL> jars = new ArrayList<>();
    for (String name : List.of("tape-1.jar", "tape-2.jar")) {
      try (JarOutputStream out =
          new JarOutputStream(Files.newOutputStream(directory.resolve(name)))) {
        out.putNextEntry(new JarEntry(entry));
        out.write(code);
      }
      jars.add(directory.resolve(name).toUri().toURL());
    }
    jars.add(directory.toUri().toURL());
    install(Tape.class.getName());
    ClassLoader withoutTape =
        new ClassLoader(null) {
          @Override
          protected Class<?> findClass(String name) throws ClassNotFoundException {
            if (name.equals(Tape.class.getName())) {
              throw new ClassNotFoundException(name);
            }
            return original.loadClass(name);
          }
        };
    try (URLClassLoader loader = new URLClassLoader(jars.toArray(URL[]::new), withoutTape)) {
      Thread.currentThread().setContextClassLoader(loader);
      assertThatThrownBy(() -> parse("blocks = tape"))
          .hasMessageContainingAll("provided by both", "tape-1.jar", "tape-2.jar");
    }
  }

  @Test
  void jarThatCannotBeLoadedIsNamed() throws IOException {
    install("org.example.Missing");
    assertThatThrownBy(() -> parse("blocks = tape"))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContainingAll("org.example.Missing", "remove that jar");
  }

  @Test
  void lineOfOptionsIsBoundedAndStrict() {
    ConfiguredProfile mine = parse(ALL);
    String longest = "blocks.path:" + "x".repeat(OptionLine.CHARS_MAX - "blocks.path:".length());
    assertThat(mine.withOptions(longest).ofNodes()).containsEntry(Profile.OPTIONS, longest);
    for (String line :
        List.of(longest + "x", "eviction", "eviction:lru,", "a:1,a:1", "blocks.path:%", "log:x")) {
      assertThatThrownBy(() -> mine.withOptions(line)).isInstanceOf(IllegalArgumentException.class);
    }
  }

  @Test
  void probeFindsALibraryThatIsMissing() throws IOException {
    parse(ALL).probeComponents();
    install(Tape.class.getName(), SizeWithoutItsLibrary.class.getName());
    assertThatThrownBy(parse(ALL)::probeComponents)
        .isInstanceOf(IOException.class)
        .hasMessageContainingAll("extensions/", "org/example/Library");
  }
}
