package io.sandstore.programs;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Random;
import org.apache.lucene.analysis.standard.StandardAnalyzer;
import org.apache.lucene.document.Document;
import org.apache.lucene.document.Field;
import org.apache.lucene.document.NumericDocValuesField;
import org.apache.lucene.document.StringField;
import org.apache.lucene.document.TextField;
import org.apache.lucene.index.CheckIndex;
import org.apache.lucene.index.DirectoryReader;
import org.apache.lucene.index.IndexWriter;
import org.apache.lucene.index.IndexWriterConfig;
import org.apache.lucene.index.StoredFields;
import org.apache.lucene.index.Term;
import org.apache.lucene.search.BooleanClause;
import org.apache.lucene.search.BooleanQuery;
import org.apache.lucene.search.IndexSearcher;
import org.apache.lucene.search.PhraseQuery;
import org.apache.lucene.search.Query;
import org.apache.lucene.search.ScoreDoc;
import org.apache.lucene.search.TermQuery;
import org.apache.lucene.search.TopDocs;
import org.apache.lucene.search.TopScoreDocCollectorManager;
import org.apache.lucene.store.Directory;
import org.apache.lucene.store.FSDirectory;
import org.apache.lucene.store.LockFactory;
import org.apache.lucene.store.MMapDirectory;
import org.apache.lucene.store.NIOFSDirectory;
import org.apache.lucene.store.NativeFSLockFactory;

/** A full-text index: written, merged to one segment, checked and searched. */
final class Lucene implements Program {

  /** How Lucene gets at its files. */
  enum Access {
    FSDIRECTORY("FSDirectory") {
      @Override
      Directory open(Path path, LockFactory locks) throws IOException {
        return FSDirectory.open(path, locks);
      }
    },
    NIOFSDIRECTORY("NIOFSDirectory") {
      @Override
      Directory open(Path path, LockFactory locks) throws IOException {
        return new NIOFSDirectory(path, locks);
      }
    },
    MMAPDIRECTORY("MMapDirectory") {
      @Override
      Directory open(Path path, LockFactory locks) throws IOException {
        return new MMapDirectory(path, locks);
      }
    };

    private final String title;

    Access(String title) {
      this.title = title;
    }

    abstract Directory open(Path path, LockFactory locks) throws IOException;
  }

  private static final int WORDS = 20_000;
  private static final int WORDS_PER_DOCUMENT = 120;
  private static final int TOP = 10;

  private final Access access;
  private final int documents;
  private final int searches;

  Lucene(Access access, int documents, int searches) {
    this.access = access;
    this.documents = documents;
    this.searches = searches;
  }

  @Override
  public String name() {
    return "Lucene, " + access.title;
  }

  @Override
  public void run(Path path, Findings findings) throws Exception {
    try (Directory directory = access.open(path, NativeFSLockFactory.INSTANCE)) {
      findings.part(
          "index %,d documents, merge".formatted(documents),
          () -> {
            index(directory);
            return "done";
          });
      findings.part(
          "check",
          () -> {
            try (CheckIndex check = new CheckIndex(directory)) {
              CheckIndex.Status status = check.checkIndex();
              return "clean %s, segments %d, lost %d"
                  .formatted(status.clean, status.numSegments, status.totLoseDocCount);
            }
          });
      findings.part("%,d searches".formatted(searches), () -> search(directory));
    }
  }

  private void index(Directory directory) throws IOException {
    Random random = new Random(1);
    try (StandardAnalyzer analyzer = new StandardAnalyzer();
        IndexWriter writer = new IndexWriter(directory, new IndexWriterConfig(analyzer))) {
      for (int i = 0; i < documents; i++) {
        StringBuilder text = new StringBuilder();
        for (int w = 0; w < WORDS_PER_DOCUMENT; w++) {
          text.append(word(random)).append(' ');
        }
        Document document = new Document();
        document.add(new StringField("id", Integer.toString(i), Field.Store.YES));
        document.add(new NumericDocValuesField("number", i));
        document.add(new TextField("text", text.toString(), Field.Store.YES));
        writer.addDocument(document);
      }
      writer.forceMerge(1);
    }
  }

  /** Few words often, most of them seldom, as in any language. */
  private static String word(Random random) {
    double part = random.nextDouble();
    return "w" + (int) (Math.pow(part, 3) * WORDS);
  }

  /** Counts and scores: which of equal documents come first depends on the merges' timing. */
  private String search(Directory directory) throws IOException {
    Random random = new Random(2);
    long hits = 0;
    double scores = 0;
    long wrong = 0;
    try (DirectoryReader reader = DirectoryReader.open(directory)) {
      IndexSearcher searcher = new IndexSearcher(reader);
      StoredFields stored = searcher.storedFields();
      for (int i = 0; i < searches; i++) {
        String first = word(random);
        TopDocs found =
            searcher.search(
                query(i, first, word(random)),
                new TopScoreDocCollectorManager(TOP, Integer.MAX_VALUE));
        hits += found.totalHits.value();
        for (ScoreDoc hit : found.scoreDocs) {
          scores += hit.score;
          String text = stored.document(hit.doc).get("text");
          wrong += text.startsWith(first + " ") || text.contains(" " + first + " ") ? 0 : 1;
        }
      }
    }
    return String.format(Locale.ROOT, "%d hits, scores %.2f, wrong %d", hits, scores, wrong);
  }

  private static Query query(int i, String first, String second) {
    Term one = new Term("text", first);
    Term other = new Term("text", second);
    return switch (i % 3) {
      case 0 -> new TermQuery(one);
      case 1 ->
          new BooleanQuery.Builder()
              .add(new TermQuery(one), BooleanClause.Occur.MUST)
              .add(new TermQuery(other), BooleanClause.Occur.SHOULD)
              .build();
      default -> new PhraseQuery("text", first, second);
    };
  }
}
