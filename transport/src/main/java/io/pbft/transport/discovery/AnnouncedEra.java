package io.pbft.transport.discovery;

import io.pbft.crypto.Bytes;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Reads the era that a replica announces in its handshake. The value is a claim and proves nothing. */
public final class AnnouncedEra {
    private static final Pattern ERA_LINE = Pattern.compile("^era=([0-9]{1,18})$", Pattern.MULTILINE);

    private AnnouncedEra() {}

    public static long of(Bytes greeting) {
        // Replicas omit the line in era 0.
        Matcher era = ERA_LINE.matcher(greeting.toUtf8());
        return era.find() ? Long.parseLong(era.group(1)) : 0;
    }
}
