package io.pbft.cli.support;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.IThrowableProxy;
import ch.qos.logback.classic.spi.LoggingEvent;
import ch.qos.logback.classic.spi.StackTraceElementProxy;
import ch.qos.logback.classic.spi.ThrowableProxyUtil;
import ch.qos.logback.core.Appender;
import ch.qos.logback.core.ConsoleAppender;
import ch.qos.logback.core.LayoutBase;
import ch.qos.logback.core.encoder.LayoutWrappingEncoder;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.support.text.Json;
import io.pbft.support.text.TerminalText;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Configures logging to standard error, with one line per event and UTC timestamps. {@code PBFT_LOG} sets the root
 * level and optional logger levels, for example {@code warn} or {@code info,io.pbft.transport=debug}. The setup is
 * programmatic, because parsing a configuration file would take longer than many commands.
 */
public final class LogSetup {
    /** Third-party loggers, which stay at WARN regardless of the root level. */
    private static final String[] THIRD_PARTY_LOGGERS = {"io.netty", "io.micrometer", "org.lmdbjava", "org.bouncycastle"
    };

    /** Logs a harmless warning if the machine has only a loopback interface. */
    private static final String NETTY_MAC_ADDRESS_LOGGER = "io.netty.util.internal.MacAddressUtil";

    private static volatile LayoutBase<ILoggingEvent> activeLayout = new TextLayout(false);

    private LogSetup() {}

    /** The format of a log line. */
    public enum Format {
        TEXT,
        JSON
    }

    /** Configures logging in the format given by {@code PBFT_LOG_FORMAT}, which defaults to text. */
    public static void setUp(Level standard, boolean verbose) {
        boolean json = "json".equalsIgnoreCase(System.getenv("PBFT_LOG_FORMAT"));
        setUp(standard, verbose, json ? Format.JSON : Format.TEXT);
    }

    public static void setUp(Level standard, boolean verbose, Format format) {
        if (LoggerFactory.getILoggerFactory() instanceof LoggerContext context) {
            context.reset();
            configure(context, standard, verbose, format);
        }
    }

    static void configure(LoggerContext context, Level standard, boolean verbose, Format format) {
        LayoutBase<ILoggingEvent> layout = format == Format.JSON ? new JsonLayout() : new TextLayout(verbose);
        layout.setContext(context);
        layout.start();
        activeLayout = layout;
        LayoutWrappingEncoder<ILoggingEvent> encoder = new LayoutWrappingEncoder<>();
        encoder.setContext(context);
        encoder.setLayout(layout);
        encoder.start();
        ConsoleAppender<ILoggingEvent> console = new ConsoleAppender<>();
        console.setContext(context);
        console.setTarget("System.err");
        console.setEncoder(encoder);
        console.start();
        attachAndSetLevels(context, console, verbose ? Level.DEBUG : standard);
    }

    /** Formats a warning without logging it, for a thread that must not hold the appender's lock while it writes. */
    static String formatWarning(Class<?> logger, String message) {
        LoggingEvent event = new LoggingEvent();
        event.setTimeStamp(System.currentTimeMillis());
        event.setLevel(Level.WARN);
        event.setLoggerName(logger.getName());
        event.setMessage(message);
        return activeLayout.doLayout(event);
    }

    private static void attachAndSetLevels(LoggerContext context, Appender<ILoggingEvent> appender, Level standard) {
        ch.qos.logback.classic.Logger root = context.getLogger(Logger.ROOT_LOGGER_NAME);
        root.setLevel(standard);
        root.addAppender(appender);
        for (String name : THIRD_PARTY_LOGGERS) {
            context.getLogger(name).setLevel(Level.WARN);
        }
        context.getLogger(NETTY_MAC_ADDRESS_LOGGER).setLevel(Level.ERROR);
        String levelSpec = System.getenv("PBFT_LOG");
        for (String part : (levelSpec == null ? "" : levelSpec).split(",", -1)) {
            int equals = part.indexOf('=');
            String name = equals < 0
                    ? Logger.ROOT_LOGGER_NAME
                    : part.substring(0, equals).strip();
            String level = part.substring(equals + 1).strip();
            if (!level.isEmpty()) {
                context.getLogger(name).setLevel(Level.toLevel(level, standard));
            }
        }
    }

    /** Formats an event as {@code 2026-01-31T12:00:00.000Z INFO  ReplicaServer: message}. */
    private static final class TextLayout extends LayoutBase<ILoggingEvent> {
        private final boolean includeStackTraces;

        TextLayout(boolean includeStackTraces) {
            this.includeStackTraces = includeStackTraces;
        }

        @Override
        public String doLayout(ILoggingEvent event) {
            String logger = event.getLoggerName();
            String time = Instant.ofEpochMilli(event.getTimeStamp())
                    .truncatedTo(ChronoUnit.MILLIS)
                    .toString();
            StringBuilder line = new StringBuilder(160);
            line.append(time, 0, time.indexOf('Z'));
            line.append(time.indexOf('.') < 0 ? ".000Z " : "Z ");
            line.append(String.format("%-5s ", event.getLevel()));
            line.append(logger, logger.lastIndexOf('.') + 1, logger.length()).append(": ");
            line.append(oneLine(event.getFormattedMessage()));
            for (IThrowableProxy at = event.getThrowableProxy(); at != null; at = at.getCause()) {
                line.append(" <- ").append(at.getClassName()).append(": ").append(oneLine(at.getMessage()));
                if (!includeStackTraces && event.getLevel().isGreaterOrEqual(Level.ERROR)) {
                    line.append(origin(at));
                }
                for (int i = 0; includeStackTraces && i < at.getStackTraceElementProxyArray().length; i++) {
                    line.append(System.lineSeparator()).append("    ");
                    line.append(at.getStackTraceElementProxyArray()[i].getSTEAsString());
                }
            }
            return line.append(System.lineSeparator()).toString();
        }

        /**
         * Returns the innermost frame in pbft or a pinned jar, because an error may not recur with {@code --verbose}. If a jar
         * has called that frame, the result also names the jar's frame.
         */
        private static String origin(IThrowableProxy error) {
            String inPbft = "";
            for (StackTraceElementProxy frame : error.getStackTraceElementProxyArray()) {
                StackTraceElement element = frame.getStackTraceElement();
                if ("pinned-jar".equals(element.getClassLoaderName())) {
                    return inPbft + " " + frame.getSTEAsString();
                } else if (inPbft.isEmpty() && element.getClassName().startsWith("io.pbft.")) {
                    inPbft = " " + frame.getSTEAsString();
                }
            }
            return inPbft;
        }

        /** Messages may quote clients and peers, which must not be able to forge lines or control a terminal. */
        private static String oneLine(@Nullable String message) {
            return TerminalText.escapeLine(String.valueOf(message).replace('\n', ' '));
        }
    }

    /** Formats an event as one line: {@code {"time":"...","level":"INFO","logger":"ReplicaServer","message":"..."}}. */
    private static final class JsonLayout extends LayoutBase<ILoggingEvent> {
        @Override
        public String doLayout(ILoggingEvent event) {
            String logger = event.getLoggerName();
            ObjectNode line = Json.object();
            line.put("time", Instant.ofEpochMilli(event.getTimeStamp()).toString());
            line.put("level", event.getLevel().toString());
            line.put("logger", logger.substring(logger.lastIndexOf('.') + 1));
            line.put("message", event.getFormattedMessage());
            if (event.getThrowableProxy() != null) {
                line.put("error", ThrowableProxyUtil.asString(event.getThrowableProxy()));
            }
            return line + System.lineSeparator();
        }
    }

    /** Limits a package to warnings, unless a level was set for it or debug logging is on. */
    public static void limitToWarnings(String packageName) {
        raiseLevel(packageName, Level.INFO, Level.WARN);
    }

    /** Limits a logger to errors, unless a level was set for it or more detailed logging is on. */
    public static void limitToErrors(String name) {
        raiseLevel(name, Level.WARN, Level.ERROR);
    }

    private static void raiseLevel(String name, Level from, Level to) {
        if (LoggerFactory.getLogger(name) instanceof ch.qos.logback.classic.Logger logger
                && logger.getLevel() == null
                && from.equals(logger.getEffectiveLevel())) {
            logger.setLevel(to);
        }
    }
}
