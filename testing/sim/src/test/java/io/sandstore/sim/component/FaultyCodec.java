package io.sandstore.sim.component;

import io.sandstore.component.BlockCodec;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.zip.DeflaterOutputStream;
import java.util.zip.InflaterInputStream;

/** Deflate, after the chunk's length. */
public record FaultyCodec(String fault) implements BlockCodec {

  /** While set, the fault {@code new-jar} fails to decode what it has written. */
  public static final AtomicBoolean JAR_REPLACED = new AtomicBoolean();

  public static final class Provider extends FaultProvider implements BlockCodec.Provider {
    @Override
    public BlockCodec open(Map<String, String> options) {
      return new FaultyCodec(options.get("fault"));
    }
  }

  @Override
  public byte[] encode(byte[] chunk) throws IOException {
    byte[] source = fault.equals("changes-argument") ? chunk : chunk.clone();
    if (fault.equals("changes-argument") || (fault.equals("lossy") && chunk.length > 60_000)) {
      source[source.length - 1] &= 0x7f;
    }
    ByteArrayOutputStream encoded = new ByteArrayOutputStream();
    if (fault.equals("format-by-option")) {
      encoded.write(1);
    }
    new DataOutputStream(encoded).writeInt(source.length);
    try (DeflaterOutputStream out = new DeflaterOutputStream(encoded)) {
      out.write(source);
    }
    return encoded.toByteArray();
  }

  @Override
  public byte[] decode(byte[] encoded, int length) throws IOException {
    if (fault.equals("new-jar") && JAR_REPLACED.get()) {
      throw new IOException("unknown format");
    }
    DataInputStream in = new DataInputStream(new ByteArrayInputStream(encoded));
    in.skipNBytes(fault.equals("format-by-option") ? 1 : 0);
    int stored = in.readInt();
    byte[] chunk = new byte[fault.equals("trusts-length") ? stored & 0xffffff : length];
    try (DataInputStream inflated = new DataInputStream(new InflaterInputStream(in))) {
      inflated.readFully(chunk);
    }
    return chunk;
  }
}
