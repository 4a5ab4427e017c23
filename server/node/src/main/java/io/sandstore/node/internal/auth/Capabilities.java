package io.sandstore.node.internal.auth;

import com.google.protobuf.ByteString;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Extent;
import io.sandstore.wire.NewExtent;
import io.sandstore.wire.ReadBlock;
import io.sandstore.wire.WriteBlockReply;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.time.Duration;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

/**
 * What lets one user use a block, whose number anybody can guess: to read the part that a file of
 * its shows, or to put one that it wrote into a file. Any node checks what any other one issued.
 * After Gobioff et al., "Security for Network Attached Storage Devices", 1997. Not thread-safe.
 *
 * <pre>
 *   until, ms since 1970 (8) | from (4) | to (4) | 16 bytes of HMAC-SHA256 of these, use and block
 * </pre>
 */
public final class Capabilities {

  /** At most; far more than clocks may differ that judge certificates. */
  static final Duration LIFE = Duration.ofHours(1);

  /** For so long the same are issued, so that a client sees that a layout is the one it had. */
  private static final long STEP_MS = Duration.ofMinutes(10).toMillis();

  private static final String HMAC = "HmacSHA256";
  private static final int CLAIM_BYTES = 16;
  private static final int BYTES = 32;
  private static final int WHOLE = Integer.MAX_VALUE;

  private enum Use {
    READ,
    NAME
  }

  private record Claim(long untilMs, int from, int to) {}

  private final Mac mac;
  private final long nowMs;

  /**
   * @param key the user's, which only nodes know
   */
  public Capabilities(ByteString key, long nowMs) {
    this.nowMs = nowMs;
    try {
      mac = Mac.getInstance(HMAC);
      mac.init(new SecretKeySpec(key.toByteArray(), HMAC));
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("HMAC-SHA256 is not available in this JDK", e);
    }
  }

  /** Of a block that files share, the rest may be another one's. */
  public void issue(Extent.Builder extent) {
    int from = extent.getBlockOffset();
    int to = extent.getLength() == extent.getBlockLength() ? WHOLE : from + extent.getLength();
    extent.setCapability(signed(Use.READ, extent.getBlock(), 0, claim(from, to)));
  }

  public void issue(WriteBlockReply.Builder stored, int length) {
    stored.setCapability(signed(Use.NAME, stored.getBlock(), stored.getWhere(), claim(0, length)));
  }

  /**
   * What may be read for a request.
   *
   * @throws PosixException EACCES; ENOENT if it is too old, at which a client asks for the layout
   */
  public ReadBlock check(ReadBlock read) throws PosixException {
    Claim claim = verified(read.getCapability(), Use.READ, read.getBlock(), 0);
    long end = read.getOffset() + Integer.toUnsignedLong(read.getLength());
    if (read.getOffset() < claim.from || end > claim.to) {
      throw none(read.getBlock());
    }
    // Who checks the bytes itself gets whole chunks around them.
    return claim.to == WHOLE ? read : read.toBuilder().clearUnchecked().build();
  }

  /**
   * Takes it out: it is not for the log.
   *
   * @throws PosixException EACCES; ESTALE if it is too old
   */
  public void check(NewExtent.Builder extent) throws PosixException {
    Claim claim = verified(extent.getCapability(), Use.NAME, extent.getBlock(), extent.getWhere());
    if (extent.getLength() != claim.to) {
      throw none(extent.getBlock());
    }
    extent.clearCapability();
  }

  private Claim claim(int from, int to) {
    return new Claim(nowMs / STEP_MS * STEP_MS + LIFE.toMillis(), from, to);
  }

  private ByteString signed(Use use, long block, long where, Claim claim) {
    ByteBuffer bytes = ByteBuffer.allocate(BYTES);
    bytes.putLong(claim.untilMs).putInt(claim.from).putInt(claim.to).putLong(block).putLong(where);
    mac.update((byte) use.ordinal());
    bytes.put(CLAIM_BYTES, mac.doFinal(bytes.array()), 0, BYTES - CLAIM_BYTES);
    return ByteString.copyFrom(bytes.array());
  }

  private Claim verified(ByteString shown, Use use, long block, long where) throws PosixException {
    if (shown.size() != BYTES) {
      throw none(block);
    }
    ByteBuffer bytes = shown.asReadOnlyByteBuffer();
    Claim claim = new Claim(bytes.getLong(), bytes.getInt(), bytes.getInt());
    byte[] right = signed(use, block, where, claim).toByteArray();
    if (!MessageDigest.isEqual(right, shown.toByteArray())) {
      throw none(block);
    }
    if (claim.untilMs < nowMs) {
      throw new PosixException(
          use == Use.READ ? Errno.ENOENT : Errno.ESTALE,
          "the capability for block " + block + " has expired, or the nodes' clocks differ");
    }
    return claim;
  }

  private static PosixException none(long block) {
    return new PosixException(Errno.EACCES, "no capability for this use of block " + block);
  }
}
