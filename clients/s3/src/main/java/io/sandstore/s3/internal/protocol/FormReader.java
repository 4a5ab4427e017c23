package io.sandstore.s3.internal.protocol;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.PushbackInputStream;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Queue;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.eclipse.jetty.http.HttpHeader;
import org.eclipse.jetty.http.MultiPart;
import org.eclipse.jetty.http.MultiPartCompliance;
import org.eclipse.jetty.io.Content;
import org.eclipse.jetty.util.BufferUtil;
import org.jspecify.annotations.Nullable;

/**
 * Reads a multipart/form-data upload: first its fields, then its file as a stream. Anything after
 * the file is ignored, as on AWS. Not thread-safe.
 */
public final class FormReader {

  /** Limit for everything before the file, which is read before the signature is known. */
  public static final int FIELD_BYTES_MAX = 64 << 10;

  private static final Pattern BOUNDARY =
      Pattern.compile("(?i);\\s*boundary=(?:\"([^\"]{1,70})\"|([^\\s;\"]{1,70}))");
  private static final Pattern PARAMETER =
      Pattern.compile(";\\s*+([^\\s=;]++)=(?:\"([^\"]*+)\"|([^\\s;]*+))");
  private static final int CHUNK_BYTES = 16 << 10;

  private final PushbackInputStream in;
  private final Pace pace = new Pace();
  private final Part part = new Part();
  private final MultiPart.Parser parser;
  private final byte[] chunk = new byte[CHUNK_BYTES];
  private int fieldBytes;
  private String filename = "";

  public FormReader(String contentType, InputStream in) throws S3Exception {
    Matcher boundary = BOUNDARY.matcher(contentType);
    if (!boundary.find()) {
      throw malformed("the Content-Type has no boundary");
    }
    this.in = new PushbackInputStream(new BufferedInputStream(in));
    // Otherwise a bare line feed before the boundary would silently end the file.
    this.parser =
        new MultiPart.Parser(quotedOrNot(boundary, 1), MultiPartCompliance.RFC7578_STRICT, part);
    parser.setMaxParts(-1); // FIELD_BYTES_MAX bounds them.
  }

  /** Reads the fields before the file and returns them by lower-case name. Call this first. */
  public Map<String, String> fields() throws IOException {
    Map<String, String> fields = new HashMap<>();
    while (true) {
      while (!part.inContent) {
        parseLine();
      }
      Map<String, String> disposition = parameters(part.disposition);
      String name = disposition.getOrDefault("name", "").toLowerCase(Locale.ROOT);
      if (name.equals("file")) {
        String path = disposition.getOrDefault("filename", "");
        filename = path.substring(Math.max(path.lastIndexOf('/'), path.lastIndexOf('\\')) + 1);
        return fields;
      }
      while (part.inContent) {
        parseLine();
      }
      if (name.isEmpty() || fields.put(name, part.takeText()) != null) {
        throw malformed("each field needs a unique name");
      }
    }
  }

  /** Returns the name of the file without its directories. */
  public String filename() {
    return filename;
  }

  /** Returns the file. Reading it fails if its size is outside the inclusive bounds. */
  public InputStream file(long bytesMin, long bytesMax) {
    return new InputStream() {
      private long size;

      @Override
      public int read(byte[] into, int offset, int most) throws IOException {
        int count = most == 0 ? 0 : readFile(into, offset, most);
        size += Math.max(0, count);
        if (size > bytesMax) {
          throw S3Error.ENTITY_TOO_LARGE.with(
              "the file exceeds the policy's limit of " + bytesMax + " bytes");
        }
        if (count < 0 && size < bytesMin) {
          throw S3Error.ENTITY_TOO_SMALL.with(
              "the file has %d bytes: the policy requires %d".formatted(size, bytesMin));
        }
        return count;
      }

      @Override
      public int read() throws IOException {
        byte[] one = new byte[1];
        return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
      }
    };
  }

  private static Map<String, String> parameters(String header) {
    Map<String, String> parameters = new HashMap<>();
    for (Matcher m = PARAMETER.matcher(header); m.find(); ) {
      parameters.put(m.group(1).toLowerCase(Locale.ROOT), quotedOrNot(m, 2));
    }
    return parameters;
  }

  private static String quotedOrNot(Matcher matcher, int group) {
    return matcher.group(matcher.group(group) != null ? group : group + 1);
  }

  /**
   * Parses one line before the file. Jetty prepends a line feed to a value that starts like the
   * boundary if its input ends there, which a whole line or a full chunk never does.
   */
  private void parseLine() throws IOException {
    ByteArrayOutputStream line = new ByteArrayOutputStream();
    boolean last;
    do {
      last = pace.read(in, chunk, 0, 1) < 0;
      if (!last) {
        line.write(chunk[0]);
        if (++fieldBytes > FIELD_BYTES_MAX) {
          throw malformed("the fields before the file exceed " + FIELD_BYTES_MAX + " bytes");
        }
      }
    } while (!last && chunk[0] != '\n');
    parser.parse(Content.Chunk.from(ByteBuffer.wrap(line.toByteArray()), last));
    checkFailure();
    if (last) {
      throw S3Error.INVALID_ARGUMENT.with("the form needs a field named file");
    }
  }

  /** Reads at least one byte, or returns -1 at the end of the file. */
  private int readFile(byte[] into, int offset, int most) throws IOException {
    while (part.content.isEmpty()) {
      if (!part.inContent) {
        return -1;
      }
      checkFailure();
      parseChunk();
    }
    ByteBuffer next = part.content.element();
    int count = Math.min(most, next.remaining());
    next.get(into, offset, count);
    if (!next.hasRemaining()) {
      part.content.remove();
    }
    return count;
  }

  private void parseChunk() throws IOException {
    int length = 0;
    for (int count = 0; count >= 0 && length < chunk.length; length += Math.max(0, count)) {
      count = pace.read(in, chunk, length, chunk.length - length);
    }
    boolean last = length < chunk.length;
    if (!last && chunk[length - 1] == '\r') {
      in.unread(chunk[--length]); // Jetty rejects a CRLF that is split before the boundary.
    }
    part.isFile = true;
    parser.parse(Content.Chunk.from(ByteBuffer.wrap(chunk, 0, length), last));
  }

  private void checkFailure() throws S3Exception {
    if (part.failure != null) {
      throw malformed(
          part.failure instanceof EOFException
              ? "it ends before the closing boundary"
              : String.valueOf(part.failure.getMessage()));
    }
  }

  /** The part that the parser is in. It stays at the file. */
  private static final class Part implements MultiPart.Parser.Listener {
    /** Slices of the parser's input, none of them empty. */
    final Queue<ByteBuffer> content = new ArrayDeque<>();

    String disposition = "";
    boolean inContent;
    boolean isFile;
    @Nullable Throwable failure;

    @Override
    public void onPartBegin() {
      disposition = "";
    }

    @Override
    public void onPartHeader(String name, String value) {
      if (disposition.isEmpty() && HttpHeader.CONTENT_DISPOSITION.is(name)) {
        disposition = value;
      }
    }

    @Override
    public void onPartHeaders() {
      inContent = !isFile;
    }

    @Override
    public void onPartContent(Content.Chunk slice) {
      if (inContent && slice.hasRemaining()) {
        content.add(slice.getByteBuffer());
      }
    }

    @Override
    public void onPartEnd() {
      inContent = false;
    }

    @Override
    public void onFailure(Throwable cause) {
      failure = cause;
    }

    String takeText() {
      ByteArrayOutputStream text = new ByteArrayOutputStream();
      while (!content.isEmpty()) {
        text.writeBytes(BufferUtil.toArray(content.remove()));
      }
      return text.toString(UTF_8);
    }
  }

  private static S3Exception malformed(String reason) {
    return S3Error.MALFORMED_POST.with("invalid form: " + reason);
  }
}
