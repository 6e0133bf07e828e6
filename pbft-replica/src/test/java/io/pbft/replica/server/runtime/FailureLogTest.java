package io.pbft.replica.server.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.ThrowableProxyUtil;
import ch.qos.logback.core.read.ListAppender;
import io.pbft.replica.driver.OperationFailure;
import io.pbft.replica.driver.OperationFailure.Kind;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;

class FailureLogTest {
    private final Logger logger = (Logger) LoggerFactory.getLogger("io.pbft.replica.application");
    private final ListAppender<ILoggingEvent> lines = new ListAppender<>();
    private long nanos;
    private final FailureLog log = new FailureLog(3, () -> nanos);

    @BeforeEach
    void capture() {
        lines.start();
        logger.addAppender(lines);
        logger.setAdditive(false);
        logger.setLevel(Level.INFO);
    }

    @AfterEach
    void restore() {
        logger.detachAppender(lines);
        logger.setAdditive(true);
        logger.setLevel(null);
    }

    private void fail(Kind kind, Exception cause) {
        log.log(new OperationFailure(kind, 7, 1, cause));
    }

    @Test
    void logsStackTraceAndCausesWithoutControlCharacters() {
        logger.setLevel(Level.DEBUG);
        fail(Kind.OPERATION, new IllegalStateException("bad\ninput", new ArithmeticException("\u001b[2J")));
        assertThat(lines.list).singleElement().satisfies(line -> {
            assertThat(line.getLevel()).isEqualTo(Level.WARN);
            assertThat(line.getFormattedMessage()).contains("replica 3", "client 1", "sequence number 7");
            assertThat(ThrowableProxyUtil.asString(line.getThrowableProxy()))
                    .contains("IllegalStateException: bad?input", "ArithmeticException: ?[2J", "at io.pbft");
        });
    }

    @Test
    void omitsMessagesUnlessDebugIsEnabled() {
        for (Kind kind : Kind.values()) {
            fail(kind, new IllegalStateException("card 4111", new NumberFormatException("card 4111")));
        }
        assertThat(lines.list)
                .isNotEmpty()
                .allSatisfy(line -> assertThat(
                                line.getFormattedMessage() + ThrowableProxyUtil.asString(line.getThrowableProxy()))
                        .contains("IllegalStateException", "NumberFormatException", "at io.pbft")
                        .doesNotContain("card"));
    }

    @Test
    void logsEachOriginOncePerIntervalAndEveryFailedActivation() {
        for (int i = 0; i < 20; i++) {
            nanos = i * FailureLog.REPEAT_INTERVAL.toNanos() / 10;
            fail(Kind.QUERY, new IllegalArgumentException("input " + i));
        }
        assertThat(lines.list).extracting(ILoggingEvent::getLevel).containsExactly(Level.INFO, Level.INFO);
        for (int i = 0; i < 2; i++) {
            fail(Kind.ACTIVATION, new IllegalArgumentException());
        }
        assertThat(lines.list).hasSize(4);
    }

    @Test
    void namesTheClientOfALongTurn() {
        log.logTurn("client 6", Duration.ofSeconds(2));
        assertThat(lines.list).singleElement().asString().contains("client 6 took 2000 ms");
    }

    @Test
    void limitsTheNumberOfOrigins() {
        for (int i = 0; i < 2 * FailureLog.FINGERPRINTS_MAX; i++) {
            Exception cause = new IllegalStateException();
            cause.setStackTrace(new StackTraceElement[] {new StackTraceElement("Bank", "apply", "Bank.java", i)});
            fail(Kind.OPERATION, cause);
        }
        assertThat(lines.list).hasSize(FailureLog.FINGERPRINTS_MAX);
    }
}
