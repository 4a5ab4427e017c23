package io.sandstore.rocksdb;

import java.io.IOException;
import java.util.List;
import org.rocksdb.BlockBasedTableConfig;
import org.rocksdb.BloomFilter;
import org.rocksdb.CompressionType;
import org.rocksdb.IndexType;
import org.rocksdb.InfoLogLevel;
import org.rocksdb.LRUCache;
import org.rocksdb.Options;
import org.rocksdb.TablePropertiesCollectorFactory;
import org.rocksdb.WriteBufferManager;

/** RocksDB's options, and the native objects that they refer to. */
final class Tuning implements AutoCloseable {
  /** Part of the stored format: the library's default rises with its releases. */
  private static final int TABLE_FORMAT = 6;

  private static final int LEVEL_0_FILES_MAX = 24;

  final Options options;
  private final LRUCache cache;
  private final BloomFilter filter;
  private final WriteBufferManager memtables;
  private final TablePropertiesCollectorFactory deletions;

  /** The budget covers cached data, indexes, filters and memtables. */
  Tuning(long cacheBytes) throws IOException {
    NativeLibrary.load();
    cache = new LRUCache(cacheBytes, 3, false, 0.5);
    filter = new BloomFilter(10);
    memtables = new WriteBufferManager(cacheBytes / 2, cache);
    // Searches step over deleted rows, so a file with long runs of them is compacted early.
    deletions = TablePropertiesCollectorFactory.NewCompactOnDeletionCollectorFactory(8192, 4096, 0);
    BlockBasedTableConfig table =
        new BlockBasedTableConfig()
            .setFormatVersion(TABLE_FORMAT)
            .setBlockCache(cache)
            .setFilterPolicy(filter)
            .setIndexType(IndexType.kTwoLevelIndexSearch)
            .setPartitionFilters(true)
            .setCacheIndexAndFilterBlocks(true)
            .setPinL0FilterAndIndexBlocksInCache(true);
    options =
        new Options()
            .setCreateIfMissing(true)
            .setTableFormatConfig(table)
            .setWriteBufferManager(memtables)
            .setCompressionType(CompressionType.LZ4_COMPRESSION)
            .setWriteBufferSize(cacheBytes / 4)
            .setMaxWriteBufferNumber(4)
            .setTargetFileSizeBase(8 << 20)
            .setMaxBytesForLevelBase(16 << 20)
            .setMaxCompactionBytes(64 << 20) // Bounds the free space that one compaction needs.
            .setLevel0SlowdownWritesTrigger(LEVEL_0_FILES_MAX)
            .setLevel0StopWritesTrigger(LEVEL_0_FILES_MAX)
            .setMaxManifestFileSize(256 << 10) // Each checkpoint copies it.
            .setMaxOpenFiles(-1) // A read never fails for lack of a descriptor.
            .setMaxFileOpeningThreads(2)
            .setBytesPerSync(1 << 20) // The log's fsync must not wait for a whole table file.
            .setAllowFAllocate(false)
            .setAvoidFlushDuringShutdown(true)
            .setInfoLogLevel(InfoLogLevel.WARN_LEVEL)
            .setMaxLogFileSize(1 << 20)
            .setKeepLogFileNum(2)
            .setStatsDumpPeriodSec(0);
    options.setTablePropertiesCollectorFactory(List.of(deletions));
  }

  @Override
  public void close() {
    options.close();
    deletions.close();
    memtables.close();
    filter.close();
    cache.close();
  }
}
