package io.pbft.cli.support;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.Main;
import io.pbft.crypto.Bytes;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.io.ByteArrayOutputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.channels.Channels;
import java.nio.channels.Pipe;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

public class StandardOutputTest {
    private final StringWriter err = new StringWriter();

    /** Returns a pipe whose reader has exited. */
    public static OutputStream closedPipe() throws IOException {
        Pipe pipe = Pipe.open();
        pipe.source().close();
        return Channels.newOutputStream(pipe.sink());
    }

    @Test
    @EnabledOnOs(OS.LINUX)
    void commandFailsIfItsOutputDoesNotFitOnTheDisk(@TempDir Path dir) throws IOException {
        try (OutputStream full = new FileOutputStream("/dev/full")) {
            int exit = Main.run(new StandardOutput(full), new PrintWriter(err), "init", "--dir", dir.toString());
            assertThat(exit).isEqualTo(Exit.USAGE);
            assertThat(err.toString()).contains("cannot write to standard output: No space left on device");
        }
    }

    @Test
    void closedPipeIsNotAnError() throws IOException {
        try (OutputStream pipe = closedPipe()) {
            StandardOutput out = new StandardOutput(pipe);
            assertThat(Main.run(out, new PrintWriter(err), "--version")).isZero();
            assertThat(out.checkError()).isTrue();
            assertThat(err.toString()).isEmpty();
        }
    }

    @Test
    void terminalReceivesEscapedTextAndValidJson() {
        ByteArrayOutputStream screen = new ByteArrayOutputStream();
        StandardOutput out = new StandardOutput(screen);
        out.escapeControlCharacters();
        String hostile = "\033[2J\r\177\233";
        out.println(hostile + "\té");
        Json.print(out, Json.object().put("name", hostile));
        var lines = screen.toString(UTF_8).lines().toList();
        assertThat(lines.get(0)).isEqualTo("\\x1b[2J\\x0d\\x7f\\u009b\té");
        assertThat(lines.get(1)).matches("\\p{Graph}+");
        assertThat(Json.parse(lines.get(1)).get("name").asText()).isEqualTo(hostile);
    }

    @Test
    void quotedTextStaysOnOneLine() {
        assertThat(Json.quoteForTerminal(Bytes.utf8("a\nadmin-1\033]0;"))).isEqualTo("\"a\\nadmin-1\\x1b]0;\"");
    }
}
