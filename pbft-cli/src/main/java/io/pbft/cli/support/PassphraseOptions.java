package io.pbft.cli.support;

import io.pbft.crypto.Passphrase;
import io.pbft.crypto.ProcessPassphrase;
import io.pbft.support.CliException;
import io.pbft.support.text.TerminalText;
import java.io.IOException;
import java.io.InputStream;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;
import picocli.CommandLine.ScopeType;

/** The global options that supply the passphrase of private keys. */
public final class PassphraseOptions {
    /**
     * Reads a line without echo. {@link System#console} cannot do that if the output is redirected, as it is for an approval.
     * The shell's {@code printf} is built in, so the passphrase is not an argument of any process.
     */
    private static final String READ_HIDDEN_LINE = """
            saved=$(stty -g) || exit
            trap 'stty "$saved"; echo >&2' EXIT
            trap exit HUP INT QUIT TERM
            stty -echo && printf %s "$1" >&2 && IFS= read -r line && printf %s "$line"
            """;

    @Option(
            names = "--passphrase-file",
            paramLabel = "FILE",
            scope = ScopeType.INHERIT,
            description = "Decrypt private keys, and encrypt new ones, with the passphrase in FILE. With -, read the"
                    + " first line of standard input.")
    private @Nullable Path file;

    @Option(
            names = "--ask-passphrase",
            scope = ScopeType.INHERIT,
            description = "Ask on the terminal for a passphrase that encrypts new private keys.")
    private boolean ask;

    /**
     * Runs a command with its passphrase, which any command that it invokes inherits. The passphrase is read first, so that
     * an unusable file cannot interrupt the command halfway.
     *
     * @param ownsProcess whether the command may use the terminal
     */
    public int run(boolean ownsProcess, IntSupplier command) {
        // Every command gets here, so the check must be fast. If a device is no terminal, stty fails at the first
        // question.
        boolean interactive = ownsProcess && TerminalText.mayBeInteractive();
        if (ask && (file != null || !interactive)) {
            throw CliException.usage(
                    "--ask-passphrase needs a terminal, and cannot be combined with --passphrase-file");
        }
        if (file == null && !ask) {
            if (ProcessPassphrase.get().isEmpty() && interactive) {
                ProcessPassphrase.askWith(PassphraseOptions::askOnTerminal);
            }
            return command.getAsInt();
        }
        Passphrase.setDefault(file == null ? askTwice() : read(file));
        if (ask) {
            ProcessPassphrase.askWith(PassphraseOptions::askOnTerminal);
        }
        try {
            return command.getAsInt();
        } finally {
            Passphrase.setDefault(null);
        }
    }

    private static Passphrase read(Path file) {
        InputFile input = new InputFile(file);
        try {
            return input.isStandardInput() ? Passphrase.readLine(System.in, "standard input") : Passphrase.read(file);
        } catch (IOException e) {
            throw input.readError(e);
        }
    }

    private static Passphrase askTwice() {
        Passphrase first = askOnTerminal("Passphrase for new keys: ");
        if (!Arrays.equals(
                first.toLine(), askOnTerminal("Repeat the passphrase: ").toLine())) {
            throw CliException.usage("the two passphrases differ. Nothing was changed");
        }
        return first;
    }

    private static Passphrase askOnTerminal(String prompt) {
        ProcessBuilder shell = new ProcessBuilder("/bin/sh", "-c", READ_HIDDEN_LINE, "sh", prompt)
                .inheritIO()
                .redirectOutput(Redirect.PIPE);
        try (InputStream typed = shell.start().getInputStream()) {
            return Passphrase.readLine(typed, "the terminal");
        } catch (IOException e) {
            throw CliException.usage("cannot ask for the passphrase: " + e.getMessage() + ". Use --passphrase-file", e);
        }
    }
}
