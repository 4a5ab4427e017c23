package io.sandstore.wire;

import com.google.protobuf.ByteString;

/**
 * Accessors under the names that some fields had in 0.1.0. The build makes the generated messages
 * and builders inherit these interfaces. The encoding is not affected.
 */
public final class DeprecatedFields {

  private DeprecatedFields() {}

  /** {@code NodeStatus.leader} is now {@code primary}. */
  public interface OfNodeStatus {
    @Deprecated(since = "0.2.0")
    int LEADER_FIELD_NUMBER = NodeStatus.PRIMARY_FIELD_NUMBER;

    @Deprecated(since = "0.2.0")
    default String getLeader() {
      return ((NodeStatusOrBuilder) this).getPrimary();
    }

    @Deprecated(since = "0.2.0")
    default ByteString getLeaderBytes() {
      return ((NodeStatusOrBuilder) this).getPrimaryBytes();
    }
  }

  /** The setters of {@link OfNodeStatus}. */
  public interface OfNodeStatusBuilder {
    @Deprecated(since = "0.2.0")
    default NodeStatus.Builder setLeader(String value) {
      return ((NodeStatus.Builder) this).setPrimary(value);
    }

    @Deprecated(since = "0.2.0")
    default NodeStatus.Builder setLeaderBytes(ByteString value) {
      return ((NodeStatus.Builder) this).setPrimaryBytes(value);
    }

    @Deprecated(since = "0.2.0")
    default NodeStatus.Builder clearLeader() {
      return ((NodeStatus.Builder) this).clearPrimary();
    }
  }

  /** {@code Header.leader} is now {@code route}. */
  public interface OfHeader {
    @Deprecated(since = "0.2.0")
    int LEADER_FIELD_NUMBER = Header.ROUTE_FIELD_NUMBER;

    @Deprecated(since = "0.2.0")
    default String getLeader() {
      return ((HeaderOrBuilder) this).getRoute();
    }

    @Deprecated(since = "0.2.0")
    default ByteString getLeaderBytes() {
      return ((HeaderOrBuilder) this).getRouteBytes();
    }
  }

  /** The setters of {@link OfHeader}. */
  public interface OfHeaderBuilder {
    @Deprecated(since = "0.2.0")
    default Header.Builder setLeader(String value) {
      return ((Header.Builder) this).setRoute(value);
    }

    @Deprecated(since = "0.2.0")
    default Header.Builder setLeaderBytes(ByteString value) {
      return ((Header.Builder) this).setRouteBytes(value);
    }

    @Deprecated(since = "0.2.0")
    default Header.Builder clearLeader() {
      return ((Header.Builder) this).clearRoute();
    }
  }

  /** {@code WriteBlockReply.holders} is now {@code where}. */
  public interface OfWriteBlockReply {
    @Deprecated(since = "0.2.0")
    int HOLDERS_FIELD_NUMBER = WriteBlockReply.WHERE_FIELD_NUMBER;

    @Deprecated(since = "0.2.0")
    default long getHolders() {
      return ((WriteBlockReplyOrBuilder) this).getWhere();
    }
  }

  /** The setters of {@link OfWriteBlockReply}. */
  public interface OfWriteBlockReplyBuilder {
    @Deprecated(since = "0.2.0")
    default WriteBlockReply.Builder setHolders(long value) {
      return ((WriteBlockReply.Builder) this).setWhere(value);
    }

    @Deprecated(since = "0.2.0")
    default WriteBlockReply.Builder clearHolders() {
      return ((WriteBlockReply.Builder) this).clearWhere();
    }
  }

  /** {@code NewExtent.holders} is now {@code where}. */
  public interface OfNewExtent {
    @Deprecated(since = "0.2.0")
    int HOLDERS_FIELD_NUMBER = NewExtent.WHERE_FIELD_NUMBER;

    @Deprecated(since = "0.2.0")
    default long getHolders() {
      return ((NewExtentOrBuilder) this).getWhere();
    }
  }

  /** The setters of {@link OfNewExtent}. */
  public interface OfNewExtentBuilder {
    @Deprecated(since = "0.2.0")
    default NewExtent.Builder setHolders(long value) {
      return ((NewExtent.Builder) this).setWhere(value);
    }

    @Deprecated(since = "0.2.0")
    default NewExtent.Builder clearHolders() {
      return ((NewExtent.Builder) this).clearWhere();
    }
  }

  /** {@code BlockRecord.holders} is now {@code where}. */
  public interface OfBlockRecord {
    @Deprecated(since = "0.2.0")
    int HOLDERS_FIELD_NUMBER = BlockRecord.WHERE_FIELD_NUMBER;

    @Deprecated(since = "0.2.0")
    default long getHolders() {
      return ((BlockRecordOrBuilder) this).getWhere();
    }
  }

  /** The setters of {@link OfBlockRecord}. */
  public interface OfBlockRecordBuilder {
    @Deprecated(since = "0.2.0")
    default BlockRecord.Builder setHolders(long value) {
      return ((BlockRecord.Builder) this).setWhere(value);
    }

    @Deprecated(since = "0.2.0")
    default BlockRecord.Builder clearHolders() {
      return ((BlockRecord.Builder) this).clearWhere();
    }
  }
}
