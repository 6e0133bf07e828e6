package io.pbft.replica.server.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.membership.Members;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.server.admin.RecentEvents;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class EventSentencesTest {
    private static Members members;

    @BeforeAll
    static void createCluster(@TempDir Path folder) {
        members = NewCluster.at(List.of("a:1", "b:2", "c:3", "d:4"))
                .in(folder)
                .era()
                .members();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '"', textBlock = """
        STATUS_CHANGED | NORMAL: NEW-VIEW | This replica is voting in view 1, whose primary is replica 1.
        STATUS_CHANGED | VIEW_CHANGE: a: b | This replica is waiting for view 1, whose primary is replica 1 (a: b).
        STATUS_CHANGED | REJOINING: NEW-VIEW | This replica cannot vote yet in view 1, whose primary is replica 1.
        EQUIVOCATION | replica-0: PRE_PREPARE | Replica 0 signed two conflicting PRE-PREPARE messages.
        STATE_TRANSFER_FINISHED | a565f0d4 | This replica installed the state of checkpoint 64.
        REMOVED | this replica is not a member of era 2 | This replica is not a member of era 2.
        """)
    void eventKeepsItsTextAndHasASentence(CoreEvent event, String detail, String sentence) {
        RecentEvents recent = new RecentEvents();

        CoreEventLog.log(2, members, new Effect.ReportEvent(event, 1, 64, detail), recent);

        assertThat(recent.toJson().at("/0/sentence").asText()).isEqualTo(sentence);
        assertThat(recent.toJson().at("/0/text").asText()).startsWith(event + " view=1 seq=64 " + detail);
    }
}
