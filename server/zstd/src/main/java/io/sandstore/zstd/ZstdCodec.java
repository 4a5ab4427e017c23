package io.sandstore.zstd;

import com.github.luben.zstd.ZstdCompressCtx;
import com.github.luben.zstd.ZstdDecompressCtx;
import com.github.luben.zstd.ZstdException;
import io.sandstore.component.BlockCodec;
import java.io.IOException;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;

/**
 * Compresses chunks with reused native contexts. A call never blocks, so there is at most one
 * context of each kind per carrier thread.
 */
final class ZstdCodec implements BlockCodec {

  private final int level;
  private final Queue<ZstdCompressCtx> compressors = new ConcurrentLinkedQueue<>();
  private final Queue<ZstdDecompressCtx> decompressors = new ConcurrentLinkedQueue<>();

  ZstdCodec(int level) {
    this.level = level;
  }

  @Override
  public byte[] encode(byte[] chunk) throws IOException {
    ZstdCompressCtx context = compressors.poll();
    if (context == null) {
      context = new ZstdCompressCtx().setLevel(level);
    }
    try {
      return context.compress(chunk);
    } catch (ZstdException e) {
      throw new IOException("cannot compress: " + e.getMessage(), e);
    } finally {
      compressors.add(context);
    }
  }

  @Override
  public byte[] decode(byte[] encoded, int length) throws IOException {
    ZstdDecompressCtx context = decompressors.poll();
    if (context == null) {
      context = new ZstdDecompressCtx();
    }
    try {
      return context.decompress(encoded, length);
    } catch (ZstdException e) {
      throw new IOException("cannot decompress: " + e.getMessage(), e);
    } finally {
      decompressors.add(context);
    }
  }
}
