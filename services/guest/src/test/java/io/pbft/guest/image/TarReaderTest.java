package io.pbft.guest.image;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import io.pbft.guest.linux.Image;
import io.pbft.guest.wire.GuestLimits;
import io.pbft.protocol.MalformedMessage;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.Test;

class TarReaderTest {
    private final ByteArrayOutputStream tar = new ByteArrayOutputStream();

    @Test
    void filesLinksAndLongNamesSurvivePacking() throws IOException {
        String large = "0123456789".repeat(20_000);
        String longName = "n".repeat(150);
        entry("./lib", '2', "usr/lib", "");
        entry("./lib/", '5', "", "");
        entry("./lib/libc.so", '0', "", large);
        entry("./usr/bin/copy", '1', "./usr/lib/libc.so", "");
        entry("././@LongLink", 'L', "", "etc/" + longName + "\0");
        entry("truncated", '0', "", "gnu");
        entry("header", 'x', "", "16 path=etc/pax\n");
        entry("truncated", '0', "", "old");
        entry("../../etc/pax", '0', "", "new");
        entry("dev/null", '3', "", "");

        Image image = read(finish()).toImage();

        assertThat(image.entries().keySet())
                .containsExactly(
                        "/etc",
                        "/etc/" + longName,
                        "/etc/pax",
                        "/lib",
                        "/usr",
                        "/usr/bin",
                        "/usr/bin/copy",
                        "/usr/lib",
                        "/usr/lib/libc.so");
        assertThat(image.entries().get("/lib").target()).isEqualTo("usr/lib");
        assertThat(content(image, "/usr/lib/libc.so")).isEqualTo(large);
        assertThat(content(image, "/usr/bin/copy")).isEqualTo(large);
        assertThat(content(image, "/etc/" + longName)).isEqualTo("gnu");
        assertThat(content(image, "/etc/pax")).isEqualTo("new");
    }

    @Test
    void namesRetainTheirBytesInEveryFormat() throws IOException {
        entry("plain-é", '0', "", "");
        entry("././@LongLink", 'L', "", "gnu-é\0");
        entry("truncated", '0', "", "");
        entry("header", 'x', "", "15 path=pax-é\n15 linkpath=é\n");
        entry("truncated", '2', "truncated", "");
        entry("header", 'x', "", "11 mtime=1\n");
        entry("timed-é", '0', "", "");

        Image image = read(finish()).toImage();

        assertThat(image.entries().keySet()).containsExactly("/gnu-Ã©", "/pax-Ã©", "/plain-Ã©", "/timed-Ã©");
        assertThat(image.entries().get("/pax-Ã©").target()).isEqualTo("Ã©");
    }

    @Test
    void unboundedExtensionsAreRejected() {
        header("header", 'x', "", 2 << 20);
        assertThatThrownBy(() -> read(finish())).hasMessageContaining("corrupt");
        tar.reset();
        for (int i = 0; i < 10_000; i++) {
            entry("././@LongLink", 'L', "", "name");
        }
        assertThatThrownBy(() -> read(finish())).hasMessageContaining("corrupt");
    }

    @Test
    void gzipIsDetected() throws IOException {
        entry("file", '0', "", "text");
        ByteArrayOutputStream compressed = new ByteArrayOutputStream();
        try (GZIPOutputStream out = new GZIPOutputStream(compressed)) {
            out.write(finish());
        }
        assertThat(content(read(compressed.toByteArray()).toImage(), "/file")).isEqualTo("text");
    }

    @Test
    void damagedArchivesAreRejectedWithTheCause() {
        entry("file", '0', "", "x".repeat(2_000));
        byte[] whole = finish();
        assertThatThrownBy(() -> read(Arrays.copyOf(whole, 1_500))).hasMessageContaining("truncated");
        assertThatThrownBy(() -> read(Arrays.copyOf(whole, whole.length - 1_024)))
                .hasMessageContaining("truncated");
        whole[3] ^= 1;
        assertThatThrownBy(() -> read(whole)).hasMessageContaining("not a tar file");
    }

    @Test
    void oversizedFileIsRejectedBeforeItIsRead() {
        header("huge", '0', "", GuestLimits.IMAGE_BYTES_MAX);
        assertThatThrownBy(() -> read(finish())).hasMessageContaining("limit of 256 MiB");
    }

    @Test
    void onlyRiscvExecutablesAreAccepted() {
        String header = "7f454c46020101" + "00".repeat(9) + "0300";
        RootFileSystem files = new RootFileSystem()
                .addFile("/usr/bin/riscv", 0755, Bytes.fromHex(header + "f300"))
                .addFile("/usr/bin/amd64", 0755, Bytes.fromHex(header + "3e00"))
                .addFile("/usr/bin/script", 0755, Bytes.utf8("#!/bin/sh"))
                .addSymlink("/usr/sbin/link", "../bin/riscv")
                .addSymlink("/loop", "/loop");
        files.requireExecutable("/usr/sbin/link");
        assertThatThrownBy(() -> files.requireExecutable("/usr/bin/amd64")).hasMessageContaining("pbft guest image");
        assertThatThrownBy(() -> files.requireExecutable("/usr/bin/script")).hasMessageContaining("script");
        assertThatThrownBy(() -> files.requireExecutable("riscv")).hasMessageContaining("such as /usr/bin/riscv");
        assertThatThrownBy(() -> files.requireExecutable("/loop")).hasMessageContaining("loop of symbolic links");
    }

    @Test
    void corruptIndexIsRejectedOrReadable() {
        byte[] valid = new RootFileSystem()
                .addFile("/a/b", 0644, Bytes.utf8("content"))
                .addSymlink("/a/c", "b")
                .pack()
                .get(0)
                .toByteArray();
        Random random = new Random(1);
        int rejected = 0;
        for (int i = 0; i < 2_000; i++) {
            byte[] chunk = valid.clone();
            chunk[random.nextInt(110)] = (byte) random.nextInt();
            Image image;
            try {
                image = PackedImage.of(List.of(Bytes.wrap(chunk)));
            } catch (IllegalArgumentException | MalformedMessage e) {
                rejected++;
                continue;
            }
            image.entries().keySet().forEach(path -> content(image, path));
        }
        assertThat(rejected).isBetween(1_000, 1_999);
    }

    private static RootFileSystem read(byte[] archive) throws IOException {
        return TarReader.read(new ByteArrayInputStream(archive));
    }

    private static String content(Image image, String path) {
        byte[] content = new byte[(int) image.entries().get(path).size()];
        image.read(path, 0, content, 0, content.length);
        return new String(content, StandardCharsets.UTF_8);
    }

    private void entry(String path, char type, String link, String content) {
        byte[] bytes = content.getBytes(StandardCharsets.UTF_8);
        header(path, type, link, bytes.length);
        tar.writeBytes(bytes);
        tar.writeBytes(new byte[Math.floorMod(-bytes.length, 512)]);
    }

    private void header(String path, char type, String link, long size) {
        byte[] header = new byte[512];
        Bytes.utf8(path).copyTo(header, 0);
        Bytes.utf8("0000644").copyTo(header, 100);
        Bytes.utf8(String.format(Locale.ROOT, "%011o", size)).copyTo(header, 124);
        Bytes.utf8(" ".repeat(8) + type + link).copyTo(header, 148);
        Bytes.utf8("ustar").copyTo(header, 257);
        int sum = 0;
        for (byte value : header) {
            sum += value & 0xFF;
        }
        Bytes.utf8(String.format(Locale.ROOT, "%06o\0", sum)).copyTo(header, 148);
        tar.writeBytes(header);
    }

    private byte[] finish() {
        tar.writeBytes(new byte[1_024]);
        return tar.toByteArray();
    }
}
