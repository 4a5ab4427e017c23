package io.sandstore.s3.internal.protocol;

import java.io.ByteArrayInputStream;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.MissingResourceException;
import javax.xml.stream.XMLInputFactory;
import javax.xml.stream.XMLStreamConstants;
import javax.xml.stream.XMLStreamException;
import javax.xml.stream.XMLStreamReader;

/** XML as S3 speaks it: a text that grows, and small documents without any declarations. */
public final class Xml {

  static final String NAMESPACE = "http://s3.amazonaws.com/doc/2006-03-01/";
  public static final String OWNER = "sandstore";
  private static final byte[] ORDER_MARK = {(byte) 0xEF, (byte) 0xBB, (byte) 0xBF};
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

  /** Of bytes that are no UTF-8 the parser would print a line each time, past the log. */
  private static InputStreamReader characters(byte[] document) {
    int first = document.length < 2 ? 0 : ByteBuffer.wrap(document).getChar();
    if (first == 0xfeff || first == 0xfffe) { // The decoder consumes the byte order mark.
      return new InputStreamReader(
          new ByteArrayInputStream(document), StandardCharsets.UTF_16.newDecoder());
    }
    int mark = Arrays.mismatch(document, ORDER_MARK) == ORDER_MARK.length ? ORDER_MARK.length : 0;
    return new InputStreamReader(
        new ByteArrayInputStream(document, mark, document.length - mark),
        StandardCharsets.UTF_8.newDecoder());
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
    XMLInputFactory factory = XMLInputFactory.newFactory();
    factory.setProperty(XMLInputFactory.SUPPORT_DTD, false);
    factory.setProperty(XMLInputFactory.IS_SUPPORTING_EXTERNAL_ENTITIES, false);
    factory.setProperty(XMLInputFactory.IS_REPLACING_ENTITY_REFERENCES, false);
    try {
      XMLStreamReader xml = factory.createXMLStreamReader(characters(document));
      boolean inRoot = false;
      int elements = 0;
      Deque<Element> path = new ArrayDeque<>(); // from a child of the root down
      while (xml.hasNext()) {
        switch (xml.next()) {
          case XMLStreamConstants.START_ELEMENT -> {
            if (!inRoot) {
              if (!xml.getLocalName().equals(root)) {
                throw S3Error.MALFORMED_XML.with("the XML root element must be " + root);
              }
              inRoot = true;
              continue;
            }
            elements = path.isEmpty() ? 1 : elements + 1;
            if (path.size() == DEPTH_MAX || elements > elementsMax) {
              throw S3Error.MALFORMED_XML.with(
                  "the XML exceeds the limit of "
                      + DEPTH_MAX
                      + " levels or "
                      + elementsMax
                      + " elements per entry");
            }
            Element element =
                new Element(xml.getLocalName(), new StringBuilder(), new ArrayList<>());
            if (!path.isEmpty()) {
              path.element().children.add(element);
            }
            path.push(element);
          }
          case XMLStreamConstants.END_ELEMENT -> {
            if (!path.isEmpty()) { // else it is that of the root
              Element ended = path.pop();
              if (path.isEmpty()) {
                reader.read(ended);
              }
            }
          }
          case XMLStreamConstants.CHARACTERS, XMLStreamConstants.CDATA -> {
            if (!path.isEmpty()) {
              StringBuilder text = path.element().text;
              if (text.length() + xml.getTextLength() > TEXT_MAX) {
                throw S3Error.MALFORMED_XML.with(
                    "an XML text exceeds the limit of " + TEXT_MAX + " characters");
              }
              text.append(xml.getText());
            }
          }
          case XMLStreamConstants.DTD, XMLStreamConstants.ENTITY_REFERENCE ->
              throw S3Error.MALFORMED_XML.with("XML document type declarations are not allowed");
          default -> {}
        }
      }
    } catch (XMLStreamException | MissingResourceException e) { // the JDK lacks some messages
      throw S3Error.MALFORMED_XML.with("the request body is not well-formed XML");
    }
  }
}
