package io.sandstore.component;

import java.io.IOException;
import java.util.Map;

/**
 * Compresses blocks on a node's disk, in independent chunks of 1 to {@link #CHUNK_BYTES_MAX} bytes.
 * A profile selects it with {@code codec = NAME}. Must be thread-safe.
 *
 * <p>A node decodes every chunk that it has encoded, and stores the original instead if the two
 * differ, if the codec fails, or if too little is saved. It does not offer every chunk of data that
 * seems incompressible. So a codec cannot be used for encryption.
 */
public interface BlockCodec {

  /** The largest chunk. */
  int CHUNK_BYTES_MAX = 64 << 10;

  /** Opens a codec. */
  interface Provider extends Component {

    /**
     * Returns the version of the encoding. A node does not start on data of another version, nor
     * join nodes that have one. Keep it for as long as the codec decodes all its earlier output.
     */
    int formatVersion();

    /**
     * Returns a codec that decodes the output of every codec of this name and format version,
     * whatever its options were.
     *
     * @param options a value for each of {@link #options}, by name
     * @throws IOException to stop the node, for example if a native library cannot be loaded
     */
    BlockCodec open(Map<String, String> options) throws IOException;
  }

  /** Returns the encoded chunk, which may be longer. Must not change or retain the argument. */
  byte[] encode(byte[] chunk) throws IOException;

  /**
   * Returns the original chunk. The argument may be corrupt: then this may throw or return any
   * bytes, but must terminate and must not allocate much more than {@code length}. The node
   * verifies the result's checksum, and repairs a corrupt block from another node.
   *
   * @param length of the original chunk
   */
  byte[] decode(byte[] encoded, int length) throws IOException;
}
