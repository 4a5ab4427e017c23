package io.sandstore.s3.internal.protocol;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Reads a multipart/form-data upload: first its fields, then its file as a stream. Anything after
 * the file is ignored, as on AWS. Not thread-safe.
 */
public final class FormReader {

  /** Limit for everything before the file, which is read before the signature is known. */
  public static final int FIELD_BYTES_MAX = 64 << 10;

  private static final Pattern BOUNDARY =
      Pattern.compile("(?i);\\s*boundary=(?:\"([^\"]{1,70})\"|([^\\s;\"]{1,70}))");
  private static final Pattern DISPOSITION = Pattern.compile("(?im)^content-disposition:(.*)$");
  private static final Pattern PARAMETER =
      Pattern.compile(";\\s*+([^\\s=;]++)=(?:\"([^\"]*+)\"|([^\\s;]*+))");
  private static final byte[] EMPTY_LINE = "\r\n\r\n".getBytes(ISO_8859_1);

  private final InputStream in;
  private final byte[] delimiter;
  private final byte[] buffer = new byte[16 << 10];
  private final Pace pace = new Pace();
  private int start;
  private int end;
  private int fieldBytes;
  private String filename = "";

  public FormReader(String contentType, InputStream in) throws S3Exception {
    Matcher boundary = BOUNDARY.matcher(contentType);
    if (!boundary.find()) {
      throw malformed("the Content-Type has no boundary");
    }
    this.in = in;
    this.delimiter = ("\r\n--" + quotedOrNot(boundary, 1)).getBytes(ISO_8859_1);
    buffer[end++] = '\r'; // The first boundary need not follow a line break.
    buffer[end++] = '\n';
  }

  /** Reads the fields before the file and returns them by lower-case name. Call this first. */
  public Map<String, String> fields() throws IOException {
    Map<String, String> fields = new HashMap<>();
    var _ = text(delimiter);
    while (true) {
      if (!fill(2) || buffer[start] == '-') {
        throw S3Error.INVALID_ARGUMENT.with("the form needs a field named file");
      }
      Map<String, String> disposition = disposition(text(EMPTY_LINE));
      String name = disposition.getOrDefault("name", "").toLowerCase(Locale.ROOT);
      if (name.equals("file")) {
        String path = disposition.getOrDefault("filename", "");
        filename = path.substring(Math.max(path.lastIndexOf('/'), path.lastIndexOf('\\')) + 1);
        return fields;
      }
      if (name.isEmpty() || fields.put(name, text(delimiter)) != null) {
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
        int count = most == 0 ? 0 : readBefore(delimiter, into, offset, most);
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

  private static Map<String, String> disposition(String headers) {
    Map<String, String> parameters = new HashMap<>();
    Matcher header = DISPOSITION.matcher(headers);
    for (Matcher m = PARAMETER.matcher(header.find() ? header.group(1) : ""); m.find(); ) {
      parameters.put(m.group(1).toLowerCase(Locale.ROOT), quotedOrNot(m, 2));
    }
    return parameters;
  }

  private static String quotedOrNot(Matcher matcher, int group) {
    return matcher.group(matcher.group(group) != null ? group : group + 1);
  }

  /** Reads up to a terminator and skips it. */
  private String text(byte[] terminator) throws IOException {
    ByteArrayOutputStream text = new ByteArrayOutputStream();
    byte[] chunk = new byte[512];
    for (int count; (count = readBefore(terminator, chunk, 0, chunk.length)) >= 0; ) {
      countFieldBytes(count);
      text.write(chunk, 0, count);
    }
    countFieldBytes(terminator.length);
    start += terminator.length;
    return text.toString(UTF_8);
  }

  private void countFieldBytes(int count) throws S3Exception {
    fieldBytes += count;
    if (fieldBytes > FIELD_BYTES_MAX) {
      throw malformed("the fields before the file exceed " + FIELD_BYTES_MAX + " bytes");
    }
  }

  /** Reads at least one byte, or returns -1 if the terminator comes next. */
  private int readBefore(byte[] terminator, byte[] into, int offset, int most) throws IOException {
    if (!fill(terminator.length)) {
      throw malformed("it ends before the closing boundary");
    }
    int limit = Math.min(most, end - start - terminator.length + 1);
    int count = 0;
    while (count < limit && !isAt(start + count, terminator)) {
      count++;
    }
    System.arraycopy(buffer, start, into, offset, count);
    start += count;
    return count == 0 ? -1 : count;
  }

  private boolean isAt(int position, byte[] bytes) {
    return buffer[position] == bytes[0]
        && Arrays.equals(buffer, position, position + bytes.length, bytes, 0, bytes.length);
  }

  /** Buffers at least this many bytes. Returns false if the body ends first. */
  private boolean fill(int needed) throws IOException {
    while (end - start < needed) {
      System.arraycopy(buffer, start, buffer, 0, end - start);
      end -= start;
      start = 0;
      int count = pace.read(in, buffer, end, buffer.length - end);
      if (count < 0) {
        return false;
      }
      end += count;
    }
    return true;
  }

  private static S3Exception malformed(String reason) {
    return S3Error.MALFORMED_POST.with("invalid form: " + reason);
  }
}
