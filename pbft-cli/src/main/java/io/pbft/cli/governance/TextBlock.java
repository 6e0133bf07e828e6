package io.pbft.cli.governance;

import io.pbft.cli.support.InputFile;
import io.pbft.client.admin.internal.review.AsciiText;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.MalformedMessage;
import io.pbft.support.CliException;
import io.pbft.support.text.Phrases;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Path;
import java.nio.file.attribute.FileAttribute;
import java.util.List;
import java.util.Locale;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import picocli.CommandLine.Model.CommandSpec;

/**
 * The form in which organizations exchange files: hexadecimal digits and a checksum between two marker lines.
 *
 * <p>A block contains no readable text, so nothing in it can contradict the description that a reviewer sees. Only ASCII
 * letters and digits are significant. The block therefore survives any line ending, indentation, wrapping or quoting, and
 * also UTF-16, which only adds zero bytes to it.
 *
 * <p>A file may be a whole mail thread. Repeated quotes of a block count once. Blocks of a kind that the caller does not need
 * are ignored even if they are corrupt, because a reply often shortens its quote.
 */
record TextBlock(Kind kind, Bytes content) {
    static final int FILE_BYTES_MAX = 1 << 20;
    private static final int CHECKSUM_BYTES = 4;
    private static final Pattern BEGIN = Pattern.compile("BEGINPBFT(DESCRIPTOR|GENESIS|PROPOSAL|APPROVAL)");

    enum Kind {
        DESCRIPTOR("a descriptor"),
        GENESIS("a genesis"),
        PROPOSAL("a proposal"),
        APPROVAL("an approval");

        private final String noun;

        Kind(String noun) {
            this.noun = noun;
        }
    }

    String format() {
        String lines = content.concat(checksum()).toHex().replaceAll(".{1,64}", "$0\n");
        return "-----BEGIN PBFT " + kind + "-----\n" + lines + "-----END PBFT " + kind + "-----\n";
    }

    void print(CommandSpec command) {
        command.commandLine().getOut().print(format());
        command.commandLine().getOut().flush();
    }

    private Bytes checksum() {
        return Digest.ofBoth(Bytes.utf8(kind.name()), content).toBytes().slice(0, CHECKSUM_BYTES);
    }

    /** Reads the only block of the given kind in a file, and decodes its content. */
    static <T> T read(Path file, Kind kind, Function<Bytes, T> decoder) {
        return read(file, kind).decode(file, kind, decoder);
    }

    <T> T decode(Path file, Kind expected, Function<Bytes, T> decoder) {
        if (kind != expected) {
            throw wrongKind(file, kind, expected);
        }
        try {
            return decoder.apply(content);
        } catch (MalformedMessage | ConfigException | IllegalArgumentException e) {
            throw error(
                    file,
                    "it is invalid or comes from a later release: " + AsciiText.escape(String.valueOf(e.getMessage())));
        }
    }

    /** Reads the only descriptor, genesis or proposal in a file or, if there is none, the only approval. */
    static TextBlock read(Path file) {
        return only(file, readAll(file));
    }

    static TextBlock read(Path file, Kind kind) {
        return only(file, readAll(file, kind));
    }

    /** Reads the distinct blocks of one kind, of which the file must have at least one. */
    static List<TextBlock> readAll(Path file, Kind kind) {
        List<TextBlock> blocks = readPreferring(file, kind::equals);
        if (blocks.get(0).kind != kind) {
            throw wrongKind(file, blocks.get(0).kind, kind);
        }
        return blocks;
    }

    /** Reads the distinct descriptors, geneses and proposals in a file or, if there are none, the approvals. */
    static List<TextBlock> readAll(Path file) {
        return readPreferring(file, kind -> kind != Kind.APPROVAL);
    }

    static TextBlock only(Path file, List<TextBlock> blocks) {
        if (blocks.size() > 1) {
            throw error(
                    file,
                    "it contains " + blocks.get(0).kind.noun + " and also " + blocks.get(1).kind.noun
                            + " with different content. Save the intended block in its own file");
        }
        return blocks.get(0);
    }

    /** Reads the distinct blocks of the preferred kinds or, if there are none, of all kinds. */
    private static List<TextBlock> readPreferring(Path file, Predicate<Kind> preferred) {
        byte[] bytes = readBounded(file);
        String text = new String(bytes, StandardCharsets.ISO_8859_1)
                .replaceAll("[^0-9A-Za-z]+", "")
                .toUpperCase(Locale.ROOT);
        List<MatchResult> all = BEGIN.matcher(text).results().toList();
        if (all.isEmpty()) {
            throw error(
                    file,
                    bytes.length == 0
                            ? "it is empty. Check whether the command that wrote it failed"
                            : "it has no line such as BEGIN PBFT PROPOSAL. Save the whole block as plain text");
        }
        List<MatchResult> wanted = all.stream()
                .filter(begin -> preferred.test(Kind.valueOf(begin.group(1))))
                .toList();
        return (wanted.isEmpty() ? all : wanted)
                .stream()
                        .map(begin -> parse(file, Kind.valueOf(begin.group(1)), text, begin.end()))
                        .distinct()
                        .toList();
    }

    private static TextBlock parse(Path file, Kind kind, String text, int start) {
        int end = text.indexOf("ENDPBFT" + kind, start);
        if (end < 0) {
            throw error(file, "it is truncated before the line END PBFT " + kind + ". Ask for a new copy");
        }
        String digits = text.substring(start, end);
        if (digits.matches("[0-9A-F]*") && digits.length() % 2 == 0 && digits.length() >= 2 * CHECKSUM_BYTES) {
            Bytes all = Bytes.fromHex(digits.toLowerCase(Locale.ROOT));
            TextBlock block = new TextBlock(kind, all.slice(0, all.size() - CHECKSUM_BYTES));
            if (block.content().concat(block.checksum()).equals(all)) {
                return block;
            }
        }
        throw error(file, "characters in its block were added, lost or changed. Ask for a new copy as an attachment");
    }

    static byte[] readBounded(Path file) {
        return new InputFile(file).readAll(FILE_BYTES_MAX);
    }

    static void writeNew(Path file, byte[] bytes, FileAttribute<?>... attributes) {
        try {
            DurableFiles.create(file, bytes, attributes);
        } catch (FileAlreadyExistsException e) {
            throw CliException.usage(file + " already exists; choose a different file name", e);
        } catch (IOException e) {
            throw CliException.usage("cannot write " + file + ": " + Phrases.describeFileError(e), e);
        }
    }

    private static CliException wrongKind(Path file, Kind found, Kind expected) {
        return error(file, "it contains " + found.noun + ", but " + expected.noun + " is expected here");
    }

    static CliException error(Path file, String reason) {
        return CliException.usage("cannot use " + file + ": " + reason);
    }
}
