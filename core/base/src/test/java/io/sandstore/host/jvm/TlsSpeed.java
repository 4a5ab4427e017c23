package io.sandstore.host.jvm;

import io.sandstore.host.jvm.TlsChannelTest.Library;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.security.Security;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;

/**
 * What each library of TLS takes in a process that has just begun, and later (decision 52). It
 * judges nothing, and runs only when it is named: {@code make test MODULE=base TEST=TlsSpeed}.
 */
class TlsSpeed {

  private static final int MIB = 1 << 20;
  private static final int TURNS = 6;

  /** As many as a node has to do when it begins under twenty clients. */
  private static final int HANDSHAKES = 60;

  private static final int STREAM_MIB = 128;

  /** BoringSSL goes first, and so has to load and compile what both use. */
  @Test
  void inTurns() throws Exception {
    for (Library library : Library.values()) {
      Certificates own = library.of(TestCertificates.NODE_1);
      // As outside of tests, which have the JDK renew its keys all the time.
      Security.setProperty("jdk.tls.keyLimits", "AES/GCM/NoPadding KeyUpdate 2^37");
      List<Long> millis = new ArrayList<>();
      List<Long> rates = new ArrayList<>();
      for (int turn = 0; turn < TURNS; turn++) {
        long begin = System.nanoTime();
        for (int i = 0; i < HANDSHAKES; i++) {
          connect(own, 0);
        }
        long between = System.nanoTime();
        connect(own, STREAM_MIB);
        millis.add((between - begin) / 1_000_000);
        rates.add(1000L * STREAM_MIB * MIB / (System.nanoTime() - between));
      }
      System.out.printf("%s: %d handshakes %s ms; %s MB/s%n", library, HANDSHAKES, millis, rates);
    }
  }

  private static void connect(Certificates own, int mebibytes) throws Exception {
    try (ServerSocketChannel listener = ServerSocketChannel.open()) {
      listener.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
      InetSocketAddress at = (InetSocketAddress) listener.getLocalAddress();
      try (TlsChannel from = new TlsChannel(SocketChannel.open(at), own, true, at, Runnable::run);
          TlsChannel to = new TlsChannel(listener.accept(), own, false, at, Runnable::run)) {
        FutureTask<Void> sent = new FutureTask<>(() -> move(from, mebibytes, true));
        Thread.ofPlatform().start(sent);
        move(to, mebibytes, false);
        sent.get();
      }
    }
  }

  private static Void move(TlsChannel channel, int mebibytes, boolean out) throws IOException {
    channel.proof();
    ByteBuffer bytes = ByteBuffer.allocateDirect(Math.min(mebibytes, 1) * MIB);
    for (int i = 0; i < mebibytes; i++) {
      for (bytes.clear(); bytes.hasRemaining(); ) {
        if ((out ? channel.write(bytes) : channel.read(bytes)) < 0) {
          throw new IOException("the other end is gone");
        }
      }
    }
    return null;
  }
}
