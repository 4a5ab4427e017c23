package io.sandstore.namespace.internal.checkpoint;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.Cover;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Moment;
import io.sandstore.namespace.internal.table.Packed;
import io.sandstore.namespace.internal.table.Saved;
import io.sandstore.wire.MomentRecord;
import io.sandstore.wire.SnapshotRecord;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/** Encodes copy-on-write snapshots and their saved rows, for both metadata engines. */
final class SavedFormat {

  /** The kind, the end of the name, the position and one more number. */
  private static final int FIXED_BYTES = 2 + 2 * Long.BYTES;

  static final RowFormat<Saved.Key, Object> ROWS =
      new RowFormat<>(
          's',
          key -> split(key, key.inode(), key.snapshot(), false),
          key -> join(key, false),
          SavedFormat::writeValue,
          SavedFormat::readValue);

  static final RowFormat<Saved.Indexed, Boolean> INDEX =
      new RowFormat<>(
          't',
          row -> split(row.key(), row.key().snapshot(), row.key().inode(), true),
          key -> new Saved.Indexed(join(key, true)),
          (out, _) -> out.unsigned(0),
          (_, _) -> true);

  private SavedFormat() {}

  private static RowFormat.Key split(Saved.Key key, long major, long minor, boolean minorFirst) {
    byte[] name = key.name().getBytes(UTF_8);
    ByteBuffer suffix = ByteBuffer.allocate(FIXED_BYTES + name.length);
    if (minorFirst) {
      suffix.putLong(minor);
    }
    suffix.put((byte) key.kind().ordinal());
    for (byte each : name) {
      suffix.put((byte) (each + 1)); // UTF-8 has no 0xFF, and the bound of a range may have a NUL.
    }
    suffix.put((byte) 0).putLong(RowFormat.flip(key.position()));
    if (!minorFirst) {
      suffix.putLong(minor);
    }
    return new RowFormat.Key(major, suffix.array());
  }

  private static Saved.Key join(RowFormat.Key key, boolean minorFirst) {
    // The lowest and highest keys of a table have a short suffix of zeros.
    ByteBuffer suffix =
        ByteBuffer.wrap(key.suffix().length < FIXED_BYTES ? new byte[FIXED_BYTES] : key.suffix());
    long inode = minorFirst ? suffix.getLong() : key.number();
    Saved.Kind kind = Saved.Kind.values()[suffix.get()];
    byte[] name = new byte[suffix.limit() - FIXED_BYTES];
    for (int i = 0; i < name.length; i++) {
      name[i] = (byte) (suffix.get() - 1);
    }
    suffix.get();
    long position = RowFormat.flip(suffix.getLong());
    long snapshot = minorFirst ? key.number() : suffix.getLong();
    return new Saved.Key(
        inode, kind, name.length == 0 ? "" : new String(name, UTF_8), position, snapshot);
  }

  private static void writeValue(Packed.Out out, Object value) {
    out.unsigned(Saved.ABSENT.equals(value) ? 0 : 1);
    switch (value) {
      case Inode inode -> RowFormat.INODES.writer().accept(out, inode);
      case Keys.Run run -> RowFormat.EXTENTS.writer().accept(out, run);
      case ByteString bytes -> RowFormat.XATTRS.writer().accept(out, bytes);
      case Number number -> out.unsigned(number.longValue());
      case Saved.Pin pin -> {
        out.unsigned(pin.since());
        out.unsigned(pin.reviewWith());
        out.unsigned(pin.cover().spans().size());
        for (Cover.Span span : pin.cover().spans()) {
          out.signed(span.series());
          out.unsigned(span.first());
          out.unsigned(span.last());
        }
      }
      default -> {}
    }
  }

  private static Object readValue(Saved.Key key, Packed.In in) throws IOException {
    if (in.unsigned() == 0) {
      return Saved.ABSENT;
    }
    return switch (key.kind()) {
      case INODE -> RowFormat.INODES.reader().read(key.inode(), in);
      case PIN -> new Saved.Pin(in.unsigned(), in.unsigned(), readCover(in));
      case ENTRY -> Long.valueOf(in.unsigned());
      case EXTENT -> new Keys.Run((int) in.unsigned(), in.unsigned(), (int) in.unsigned());
      case XATTR -> ByteString.copyFrom(in.raw(in.count()));
      case LINK -> Integer.valueOf((int) in.unsigned());
    };
  }

  private static Cover readCover(Packed.In in) throws IOException {
    List<Cover.Span> spans = new ArrayList<>();
    for (int left = in.count(); left > 0; left--) {
      spans.add(new Cover.Span(in.signed(), in.unsigned(), in.unsigned()));
    }
    return new Cover(List.copyOf(spans));
  }

  /** Returns the record of a row: the length of its key, its key and its value. */
  static SnapshotRecord record(Saved.Key key, Object value) {
    Packed.Out out = new Packed.Out(128);
    byte[] encoded = ROWS.encodeKey(key);
    out.unsigned(encoded.length);
    out.raw(encoded, 0, encoded.length);
    writeValue(out, value);
    return SnapshotRecord.newBuilder()
        .setSavedRow(ByteString.copyFrom(out.bytes(), 0, out.length()))
        .build();
  }

  static void load(NamespaceState state, ByteString record) throws IOException {
    Packed.In in = new Packed.In(record.toByteArray());
    Saved.Key key;
    try {
      key = ROWS.decodeKey(in.raw(in.count()));
    } catch (IndexOutOfBoundsException | IllegalArgumentException e) {
      throw Packed.damaged();
    }
    state.history.saved.load(key, readValue(key, in));
  }

  static SnapshotRecord record(Moment moment) {
    return SnapshotRecord.newBuilder()
        .setMoment(
            MomentRecord.newBuilder()
                .setNumber(moment.number())
                .setBase(moment.base())
                .setDirectory(moment.directory())
                .setParent(moment.parent())
                .setKeepsData(moment.keepsData())
                .setHeldBytes(moment.heldBytes())
                .setHeldFiles(moment.heldFiles())
                .setTrimmedTo(moment.trimmedTo()))
        .build();
  }

  static Moment moment(MomentRecord r) {
    return new Moment(
        r.getNumber(),
        r.getBase(),
        r.getDirectory(),
        r.getParent(),
        r.getKeepsData(),
        r.getHeldBytes(),
        r.getHeldFiles(),
        r.getTrimmedTo());
  }
}
