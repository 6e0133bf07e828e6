package io.pbft.replica.host.environment;

import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.ILoggerFactory;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.Marker;
import org.slf4j.event.Level;
import org.slf4j.helpers.LegacyAbstractLogger;
import org.slf4j.helpers.MessageFormatter;
import org.slf4j.helpers.NormalizedParameters;

/**
 * A logger whose level is a constant. It passes only finished text to the real logger, so the configuration of that logger
 * cannot decide which code of the jar runs.
 */
public final class FixedLogger extends LegacyAbstractLogger {
    private static final long serialVersionUID = 1L;
    private static final int CAUSES_MAX = 20;

    private final int threshold;

    private FixedLogger(String name, int threshold) {
        this.name = name;
        this.threshold = threshold;
    }

    public static Logger getLogger(String name, int threshold) {
        return new FixedLogger(Objects.requireNonNull(name), threshold);
    }

    public static Logger getLogger(Class<?> type, int threshold) {
        return getLogger(type.getName(), threshold);
    }

    public static ILoggerFactory getILoggerFactory(int threshold) {
        return name -> getLogger(name, threshold);
    }

    @Override
    public boolean isTraceEnabled() {
        return Level.TRACE.toInt() >= threshold;
    }

    @Override
    public boolean isDebugEnabled() {
        return Level.DEBUG.toInt() >= threshold;
    }

    @Override
    public boolean isInfoEnabled() {
        return Level.INFO.toInt() >= threshold;
    }

    @Override
    public boolean isWarnEnabled() {
        return Level.WARN.toInt() >= threshold;
    }

    @Override
    public boolean isErrorEnabled() {
        return Level.ERROR.toInt() >= threshold;
    }

    @Override
    protected String getFullyQualifiedCallerName() {
        return FixedLogger.class.getName();
    }

    @Override
    protected void handleNormalizedLoggingCall(
            Level level, Marker marker, String pattern, Object[] arguments, Throwable failure) {
        NormalizedParameters call = NormalizedParameters.normalize(pattern, arguments, failure);
        Throwable cause = copy(call.getThrowable(), CAUSES_MAX);
        String text = MessageFormatter.basicArrayFormat(call);
        LoggerFactory.getLogger(name).atLevel(level).setCause(cause).log(text);
    }

    /** The jar can override the methods of an exception, so the real logger must not call them. */
    private static @Nullable Throwable copy(@Nullable Throwable failure, int depth) {
        if (failure == null || depth == 0) {
            return null;
        }
        String text = failure.getClass().getName() + ": " + failure.getMessage();
        Throwable copy = new Throwable(text, copy(failure.getCause(), depth - 1));
        copy.setStackTrace(failure.getStackTrace());
        return copy;
    }
}
