package io.sandstore.fuzz;

import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.params.provider.Arguments;

/**
 * Whole encodings, and the same with damage: where fuzzing begins, and what every test run tries.
 */
public final class Seeds {

  private static final int MUTANTS = 300;
  private static final int MUTANTS_OF_A_KIND = 20;

  private Seeds() {}

  /** The fixture of a format, as a module keeps it. */
  public static byte[] fixture(String module, String name) throws IOException {
    return Files.readAllBytes(Path.of("../../server", module, "src/test/resources/formats", name));
  }

  /** Returns seeds as they are. Fails if the parser rejects one, because it would cover little. */
  public static Stream<Arguments> accepted(Bounds.Parser parser, byte[]... seeds) throws Exception {
    for (byte[] seed : seeds) {
      parser.parse(seed);
    }
    return Arrays.stream(seeds).map(seed -> Arguments.of((Object) seed));
  }

  public static Stream<Arguments> accepted(Bounds.Parser parser, String... seeds) throws Exception {
    return accepted(parser, Stream.of(seeds).map(s -> s.getBytes(UTF_8)).toArray(byte[][]::new));
  }

  /** Returns a text in UTF-8, and as Windows editors save it, without a final newline. */
  public static byte[][] asSaved(String text) {
    String windows = (char) 0xfeff + text.stripTrailing().replace("\n", "\r\n");
    return new byte[][] {text.getBytes(UTF_8), windows.getBytes(UTF_8), windows.getBytes(UTF_16LE)};
  }

  public static Stream<Arguments> mutated(byte[] whole) {
    return Stream.concat(
        Stream.of(Arguments.of((Object) whole)),
        IntStream.range(0, MUTANTS).mapToObj(seed -> Arguments.of((Object) mutate(whole, seed))));
  }

  /**
   * One message of every kind that a choice of another one has, with something in each field, so
   * that none is forgotten; whole and with damage.
   *
   * @param choice the name of a oneof
   */
  public static Stream<Arguments> ofEveryKind(Message message, String choice) {
    return message.getDescriptorForType().getOneofs().stream()
        .filter(oneof -> oneof.getName().equals(choice))
        .flatMap(oneof -> oneof.getFields().stream())
        .map(kind -> message.toBuilder().setField(kind, value(message.toBuilder(), kind)).build())
        .flatMap(whole -> mutated(whole.toByteArray()).limit(MUTANTS_OF_A_KIND));
  }

  private static Object value(Message.Builder of, FieldDescriptor field) {
    return switch (field.getJavaType()) {
      case MESSAGE -> {
        Message.Builder inner = of.newBuilderForField(field);
        for (FieldDescriptor each : inner.getDescriptorForType().getFields()) {
          if (each.isRepeated()) {
            inner.addRepeatedField(each, value(inner, each));
          } else {
            inner.setField(each, value(inner, each));
          }
        }
        yield inner.build();
      }
      case INT -> 1;
      case LONG -> 2L;
      case BOOLEAN -> true;
      case STRING -> "a";
      case BYTE_STRING -> ByteString.copyFromUtf8("a");
      case ENUM -> field.getEnumType().getValues().getLast();
      case FLOAT, DOUBLE -> throw new IllegalArgumentException("the wire has no " + field);
    };
  }

  private static byte[] mutate(byte[] whole, int seed) {
    Random random = new Random(seed);
    byte[] mutant = whole.clone();
    // The headers at the begin decide most: half of the damage goes there.
    int range = random.nextBoolean() ? Math.min(64, mutant.length) : mutant.length;
    for (int i = random.nextInt(4); i >= 0; i--) {
      int at = random.nextInt(range);
      switch (random.nextInt(4)) {
        case 0 -> mutant[at] ^= (byte) (1 << random.nextInt(8));
        case 1 -> mutant[at] = (byte) 0xff;
        case 2 -> mutant[at] = (byte) random.nextInt();
        default -> mutant = Arrays.copyOf(mutant, at + 1);
      }
      range = Math.min(range, mutant.length);
    }
    return mutant;
  }
}
