package io.sandstore.client;

import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.URI;
import java.net.URL;
import java.net.URLConnection;
import java.net.URLStreamHandler;
import java.net.spi.URLStreamHandlerProvider;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * {@code sand://host:port/path} as a URL whose bytes can be read, as {@code file:} has it: class
 * loaders, for instance, take nothing else.
 */
public final class SandUrls extends URLStreamHandlerProvider {

  @Override
  public @Nullable URLStreamHandler createURLStreamHandler(String protocol) {
    return SandFileSystemProvider.SCHEME.equals(protocol) ? new Handler() : null;
  }

  private static final class Handler extends URLStreamHandler {

    /** The address of several nodes is no host and port: it is kept as it is. */
    @Override
    protected void parseURL(URL url, String spec, int start, int limit) {
      int path = start;
      if (spec.startsWith("//", start)) {
        int slash = spec.indexOf('/', start + 2);
        path = slash < 0 || slash > limit ? limit : slash;
        String nodes = spec.substring(start + 2, path);
        setURL(url, url.getProtocol(), nodes, -1, nodes, null, "", null, null);
      }
      super.parseURL(url, spec, path, limit);
    }

    /** URLs are the same if their text is: nobody is asked what a name's address is. */
    @Override
    protected @Nullable InetAddress getHostAddress(URL url) {
      return null;
    }

    @Override
    protected URLConnection openConnection(URL url) throws IOException {
      try {
        // Without the fragment, by which the JDK's jar: URLs tell themselves from others.
        URI named = URI.create(url.getProtocol() + "://" + url.getAuthority() + url.getPath());
        return new Connection(url, Path.of(named));
      } catch (IllegalArgumentException e) {
        throw new IOException(e.getMessage(), e);
      }
    }
  }

  private static final class Connection extends URLConnection {
    private final Path path;

    Connection(URL url, Path path) {
      super(url);
      this.path = path;
    }

    @Override
    public void connect() throws IOException {
      if (!connected) {
        path.getFileSystem().provider().checkAccess(path);
        connected = true;
      }
    }

    @Override
    public InputStream getInputStream() throws IOException {
      return Files.newInputStream(path);
    }

    /** -1 if it is not known, as the interface has it. */
    @Override
    public long getContentLengthLong() {
      try {
        return Files.size(path);
      } catch (IOException e) {
        return -1;
      }
    }

    /** 0 if it is not known, as the interface has it. */
    @Override
    public long getLastModified() {
      try {
        return Files.getLastModifiedTime(path).toMillis();
      } catch (IOException e) {
        return 0;
      }
    }
  }
}
