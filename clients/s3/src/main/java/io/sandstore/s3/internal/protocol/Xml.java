package io.sandstore.s3.internal.protocol;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import javax.xml.XMLConstants;
import javax.xml.parsers.ParserConfigurationException;
import javax.xml.parsers.SAXParser;
import javax.xml.parsers.SAXParserFactory;
import org.apache.commons.io.ByteOrderMark;
import org.apache.commons.io.input.BOMInputStream;
import org.xml.sax.Attributes;
import org.xml.sax.InputSource;
import org.xml.sax.SAXException;
import org.xml.sax.ext.DefaultHandler2;

/** XML as S3 speaks it: a text that grows, and small documents without any declarations. */
public final class Xml {

  static final String NAMESPACE = "http://s3.amazonaws.com/doc/2006-03-01/";
  public static final String OWNER = "sandstore";
  private static final int DEPTH_MAX = 8;

  /** Of one child of a document; it takes more memory than its text. */
  static final int ELEMENTS_MAX = 100;

  /** Of one element: keys are the longest, and have a quarter of it. */
  private static final int TEXT_MAX = 4 << 10;

  /** An element of a request. */
  public record Element(String name, StringBuilder text, List<Element> children) {

    /** The text of the first child of a name; empty without one. */
    public String child(String wanted) {
      return all(wanted).stream().findFirst().map(found -> found.text.toString()).orElse("");
    }

    public List<Element> all(String wanted) {
      return children.stream().filter(child -> child.name.equals(wanted)).toList();
    }
  }

  private final StringBuilder text =
      new StringBuilder("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n");
  private final Deque<String> open = new ArrayDeque<>();

  public static Xml document(String name) {
    return new Xml().open(name, "xmlns", NAMESPACE);
  }

  /**
   * @param attributes names and values, which need no escaping
   */
  public Xml open(String name, String... attributes) {
    text.append('<').append(name);
    for (int i = 0; i < attributes.length; i += 2) {
      text.append(' ').append(attributes[i]).append("=\"").append(attributes[i + 1]).append('"');
    }
    text.append('>');
    open.push(name);
    return this;
  }

  public Xml close() {
    text.append("</").append(open.pop()).append('>');
    return this;
  }

  public Xml element(String name, String value) {
    open(name);
    value.codePoints().forEach(this::character);
    return close();
  }

  /** Adds an element unless its value is empty. */
  public Xml optional(String name, String value) {
    return value.isEmpty() ? this : element(name, value);
  }

  public Xml element(String name, long value) {
    return element(name, Long.toString(value));
  }

  /** Adds the modification time and the ETag of an object or a part. */
  public Xml version(Instant modified, String etag) {
    return element("LastModified", time(modified)).element("ETag", '"' + etag + '"');
  }

  public Xml owner(String name) {
    return open(name).element("ID", OWNER).element("DisplayName", OWNER).close();
  }

  public static String time(Instant time) {
    return time.truncatedTo(ChronoUnit.MILLIS).toString().replaceFirst("(:\\d\\d)Z$", "$1.000Z");
  }

  private void character(int c) {
    switch (c) {
      case '<' -> text.append("&lt;");
      case '>' -> text.append("&gt;");
      case '&' -> text.append("&amp;");
      case '"' -> text.append("&quot;");
      default -> {
        if (c < ' ') { // no XML has them all, but clients understand them
          text.append("&#").append(c).append(';');
        } else {
          text.appendCodePoint(c);
        }
      }
    }
  }

  public byte[] bytes() {
    while (!open.isEmpty()) {
      close();
    }
    return text.toString().getBytes(StandardCharsets.UTF_8);
  }

  /** Takes a child of a document, with what is in it. */
  public interface Reader {
    void read(Element child) throws S3Exception;
  }

  /**
   * Reads a document, of which it keeps nothing; what it declares is refused rather than followed.
   *
   * @param root name of the element that it is
   * @param reader gets its children one after the other
   * @throws S3Exception MalformedXML
   */
  public static void parse(byte[] document, String root, Reader reader) throws S3Exception {
    parse(document, root, ELEMENTS_MAX, reader);
  }

  /**
   * @param elementsMax limit for the elements in one child of the root
   */
  static void parse(byte[] document, String root, int elementsMax, Reader reader)
      throws S3Exception {
    try (BOMInputStream bytes =
        BOMInputStream.builder()
            .setByteArray(document)
            .setByteOrderMarks(ByteOrderMark.UTF_8, ByteOrderMark.UTF_16LE, ByteOrderMark.UTF_16BE)
            .get()) {
      InputSource source = new InputSource(bytes);
      // Ignores the declared encoding, which editors and .NET's StringWriter get wrong.
      source.setEncoding(Objects.requireNonNullElse(bytes.getBOMCharsetName(), "UTF-8"));
      // SAX, because the JDK's StAX parser prints every undecodable document to standard error.
      SAXParser parser = SAXParserFactory.newDefaultNSInstance().newSAXParser();
      Children children = new Children(root, elementsMax, reader);
      parser.setProperty(XMLConstants.ACCESS_EXTERNAL_DTD, "");
      parser.setProperty("http://xml.org/sax/properties/lexical-handler", children);
      parser.parse(source, children);
    } catch (SAXException | IOException e) {
      throw e.getCause() instanceof S3Exception rejected
          ? rejected
          : S3Error.MALFORMED_XML.with(
              "the request body is not well-formed XML: " + e.getMessage());
    } catch (ParserConfigurationException e) {
      throw new IllegalStateException(e);
    }
  }

  /** Builds each child of the root within the limits, and passes it to a reader. */
  private static final class Children extends DefaultHandler2 {
    private final String root;
    private final int elementsMax;
    private final Reader reader;

    /** The open elements below the root, innermost first. */
    private final Deque<Element> path = new ArrayDeque<>();

    private boolean inRoot;
    private int elements;

    Children(String root, int elementsMax, Reader reader) {
      this.root = root;
      this.elementsMax = elementsMax;
      this.reader = reader;
    }

    @Override
    public void startDTD(String name, String publicId, String systemId) throws SAXException {
      throw malformed("XML document type declarations are not allowed");
    }

    @Override
    public void startElement(String uri, String name, String qualifiedName, Attributes attributes)
        throws SAXException {
      if (!inRoot) {
        if (!name.equals(root)) {
          throw malformed("the XML root element must be " + root);
        }
        inRoot = true;
        return;
      }
      elements = path.isEmpty() ? 1 : elements + 1;
      if (path.size() == DEPTH_MAX || elements > elementsMax) {
        throw malformed(
            "the XML exceeds the limit of %d levels or %d elements per entry"
                .formatted(DEPTH_MAX, elementsMax));
      }
      Element element = new Element(name, new StringBuilder(), new ArrayList<>());
      if (!path.isEmpty()) {
        path.element().children.add(element);
      }
      path.push(element);
    }

    @Override
    public void endElement(String uri, String name, String qualifiedName) throws SAXException {
      Element ended = path.poll();
      if (ended != null && path.isEmpty()) {
        try {
          reader.read(ended);
        } catch (S3Exception e) {
          throw new SAXException(e);
        }
      }
    }

    @Override
    public void characters(char[] characters, int start, int length) throws SAXException {
      if (!path.isEmpty()) {
        StringBuilder text = path.element().text;
        if (text.length() + length > TEXT_MAX) {
          throw malformed("an XML text exceeds the limit of " + TEXT_MAX + " characters");
        }
        text.append(characters, start, length);
      }
    }

    private static SAXException malformed(String reason) {
      return new SAXException(S3Error.MALFORMED_XML.with(reason));
    }
  }
}
