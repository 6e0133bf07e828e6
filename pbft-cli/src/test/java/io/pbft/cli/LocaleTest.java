package io.pbft.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Cron, systemd and containers set no locale. */
class LocaleTest {
    /** The argument is given in the notation of printf. It is "ö" in UTF-8 or in Latin-1. */
    @ParameterizedTest
    @CsvSource({
        "C, \\303\\266, Set LC_ALL=C.UTF-8",
        "C.UTF-8, \\366, argument 6 is not valid UTF-8",
        "C.UTF-8, \\303\\266?, found \"ö?\""
    })
    @EnabledOnOs(OS.LINUX)
    void argumentKeepsItsBytesOrIsRefused(String locale, String key, String error, @TempDir Path temp)
            throws Exception {
        CommandRun.of("init", "--dir", temp.resolve("c"));
        String command = "LC_ALL=%s exec '%s/bin/java' -cp '%s' %s get --dir '%s' --encoding hex \"$(printf '%s')\""
                .formatted(
                        locale,
                        System.getProperty("java.home"),
                        System.getProperty("java.class.path"),
                        Main.class.getName(),
                        temp.resolve("c"),
                        key);
        try (PbftProcess process = PbftProcess.shell(command)) {
            assertThat(process.result().err()).contains(error);
            assertThat(process.result().exit()).isEqualTo(2);
        }
    }
}
