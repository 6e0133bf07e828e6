package io.pbft.cli.support;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import ch.qos.logback.classic.ClassicConstants;
import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.util.ContextInitializer;
import ch.qos.logback.core.ConsoleAppender;
import ch.qos.logback.core.joran.spi.JoranException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;

class LogSetupTest {
    /** Initializes Logback as the first use of a logger does in a program that has pbft.jar on its class path. */
    private static Logger rootOfANewProgram() throws JoranException {
        LoggerContext context = new LoggerContext();
        new ContextInitializer(context).autoConfig();
        return context.getLogger(Logger.ROOT_LOGGER_NAME);
    }

    @Test
    void programWithoutAConfigurationLogsOnlyWarningsToStandardError() throws JoranException {
        Logger root = rootOfANewProgram();

        assertThat(root.getLevel()).isEqualTo(Level.WARN);
        assertThat(root.iteratorForAppenders())
                .toIterable()
                .extracting(appender -> ((ConsoleAppender<?>) appender).getTarget())
                .containsExactly("System.err");
    }

    @Test
    void programKeepsItsOwnConfiguration(@TempDir Path temp) throws Exception {
        Path file = Files.writeString(temp.resolve("own.xml"), "<configuration><root level='TRACE'/></configuration>");
        System.setProperty(ClassicConstants.CONFIG_FILE_PROPERTY, file.toString());
        try {
            Logger root = rootOfANewProgram();
            assertThat(root.getLevel()).isEqualTo(Level.TRACE);
            assertThat(root.iteratorForAppenders()).isExhausted();
        } finally {
            System.clearProperty(ClassicConstants.CONFIG_FILE_PROPERTY);
        }
    }

    @Test
    void textLogEscapesControlCharacters() {
        PrintStream before = System.err;
        ByteArrayOutputStream log = new ByteArrayOutputStream();
        System.setErr(new PrintStream(log, true, StandardCharsets.UTF_8));
        try {
            LogSetup.setUp(Level.INFO, false, LogSetup.Format.TEXT);
            LoggerFactory.getLogger("a.b.Peer").warn("name \033[2J", new IllegalStateException("two\r\nlines"));
        } finally {
            System.setErr(before);
            LogSetup.setUp(Level.WARN, false, LogSetup.Format.TEXT);
        }
        assertThat(log.toString(StandardCharsets.UTF_8))
                .contains("Peer: name \\x1b[2J <- java.lang.IllegalStateException: two\\x0d lines");
    }

    @Test
    void textLogNamesTheOriginOfAnErrorOnOneLine() {
        Throwable thrownByJdk = catchThrowable(() -> Integer.parseInt("x"));
        Throwable thrownByJar = new OutOfMemoryError();
        thrownByJar.setStackTrace(new StackTraceElement[] {
            new StackTraceElement("io.pbft.Helper", "format", "Helper.java", 3),
            new StackTraceElement("pinned-jar", null, null, "com.example.Bank", "pay", "Bank.java", 7)
        });
        PrintStream before = System.err;
        ByteArrayOutputStream log = new ByteArrayOutputStream();
        System.setErr(new PrintStream(log, true, StandardCharsets.UTF_8));
        try {
            LogSetup.setUp(Level.INFO, false, LogSetup.Format.TEXT);
            LoggerFactory.getLogger("a.b.Server").error("halted", thrownByJdk);
            LoggerFactory.getLogger("a.b.Server").error("halted", thrownByJar);
        } finally {
            System.setErr(before);
            LogSetup.setUp(Level.WARN, false, LogSetup.Format.TEXT);
        }
        assertThat(log.toString(StandardCharsets.UTF_8))
                .containsPattern("Server: halted <- .* at .*LogSetupTest.java:\\d+")
                .contains("io.pbft.Helper.format(Helper.java:3)", "com.example.Bank.pay(Bank.java:7)");
    }

    @Test
    void warningOutsideTheAppenderHasTheChosenFormat() throws Exception {
        LogSetup.setUp(Level.INFO, false, LogSetup.Format.JSON);
        String json = LogSetup.formatWarning(ServerOutput.class, "gap");
        LogSetup.setUp(Level.WARN, false, LogSetup.Format.TEXT);

        assertThat(new ObjectMapper().readTree(json).get("message").asText()).isEqualTo("gap");
        assertThat(LogSetup.formatWarning(ServerOutput.class, "gap")).endsWith("Z WARN  ServerOutput: gap\n");
    }

    @Test
    void jsonLogWritesOneDocumentPerLine() throws Exception {
        PrintStream before = System.err;
        ByteArrayOutputStream said = new ByteArrayOutputStream();
        System.setErr(new PrintStream(said, true, StandardCharsets.UTF_8));
        try {
            LogSetup.setUp(Level.INFO, false, LogSetup.Format.JSON);
            LoggerFactory.getLogger("a.b.Place").warn("two\nlines", new IllegalStateException("why"));
        } finally {
            System.setErr(before);
            LogSetup.setUp(Level.WARN, false, LogSetup.Format.TEXT);
        }
        String text = said.toString(StandardCharsets.UTF_8);
        assertThat(text.lines()).hasSize(1);
        JsonNode line = new ObjectMapper().readTree(text);
        assertThat(line.get("level").asText()).isEqualTo("WARN");
        assertThat(line.get("logger").asText()).isEqualTo("Place");
        assertThat(line.get("message").asText()).isEqualTo("two\nlines");
        assertThat(line.get("error").asText()).contains("IllegalStateException: why");
    }
}
