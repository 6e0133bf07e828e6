package io.pbft.checkpoint.journal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.journal.JournalEntry.Kind;
import io.pbft.crypto.Bytes;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Opens journals whose file names have the digits of a locale, as releases before 0.9.0 wrote them. */
class LocalizedNamesTest {
    private static final JournalEntry VOTE = new JournalEntry(Kind.COMMIT, 7, 0, Bytes.utf8("vote"));

    @TempDir
    private Path replica;

    private Path segment;

    @BeforeEach
    void writeJournal() {
        try (SegmentJournal journal = open()) {
            CompletableFuture<Boolean> durable = new CompletableFuture<>();
            journal.append(() -> List.of(VOTE), () -> durable.complete(true));
            assertThat(durable.join()).isTrue();
        }
        segment = replica.resolve("journal/segment-000000000001");
    }

    @ParameterizedTest
    @ValueSource(strings = {"ar-EG", "fa-IR", "th-TH-u-nu-thai", "mr-IN"})
    void readersAcceptTheDigitsAndOnlyOpeningRenamesThem(String locale) throws IOException {
        Path localized = Files.move(segment, localized("journal/segment", locale, 1));
        Path spare = Files.createFile(localized("journal/spare", locale, 5));

        assertThat(SegmentJournal.inspect(replica).entries()).containsExactly(VOTE);
        assertThat(SegmentJournal.readWithoutLock(replica, problem -> {})).containsExactly(VOTE);
        assertThat(files("journal")).contains(localized, spare).doesNotContain(segment);

        try (SegmentJournal journal = open()) {
            assertThat(journal.load()).containsExactly(VOTE);
        }
        assertThat(files("journal")).contains(segment).doesNotContain(localized, spare);
    }

    @Test
    void rejoinQuarantinesTheSegmentsInsteadOfDeletingThem() throws IOException {
        Files.move(segment, localized("journal/segment", "ar-EG", 1));
        SegmentJournal.quarantine(replica);
        assertThat(files("journal.aside")).contains(localized("journal.aside/segment", "ar-EG", 1));
    }

    @Test
    void twoNamesWithTheSameNumberAreRefusedAndKept() throws IOException {
        Path localized = Files.copy(segment, localized("journal/segment", "ar-EG", 1));
        assertThatThrownBy(this::open)
                .isInstanceOf(StorageFailure.class)
                .hasMessageContaining("two segments with the number 1");
        assertThatThrownBy(() -> SegmentJournal.inspect(replica)).hasMessageContaining("two segments");
        assertThat(files("journal")).contains(segment, localized);
    }

    private SegmentJournal open() {
        return SegmentJournal.open(replica, Runnable::run, failure -> {});
    }

    /** Uses a URI, because a JVM in the POSIX locale cannot otherwise name a file in UTF-8. */
    private Path localized(String prefix, String locale, long number) {
        String name = String.format(Locale.forLanguageTag(locale), "%s-%012d", prefix, number);
        return Path.of(URI.create(URI.create(replica.toUri() + name).toASCIIString()));
    }

    private List<Path> files(String directory) throws IOException {
        try (Stream<Path> files = Files.list(replica.resolve(directory))) {
            return files.toList();
        }
    }
}
