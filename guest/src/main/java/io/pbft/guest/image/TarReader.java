package io.pbft.guest.image;

import io.pbft.crypto.Bytes;
import java.io.BufferedInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Map;
import java.util.TreeMap;
import java.util.zip.GZIPInputStream;

/** Reads a tar file in the ustar, GNU or pax format, optionally compressed with gzip. Devices and FIFOs are skipped. */
public final class TarReader {
    private static final int BLOCK = 512;
    private static final int CHECKSUM = 148;
    private static final int CHECKSUM_BYTES = 8;
    private static final int EXTENSION_BYTES_MAX = 1 << 20;
    private static final String PATH = "path";
    private static final String LINK = "linkpath";

    private final InputStream in;
    private final RootFileSystem files = new RootFileSystem();

    /** The attributes that GNU and pax extension entries define for the next entry. */
    private final Map<String, String> extended = new TreeMap<>();

    private TarReader(InputStream in) {
        this.in = in;
    }

    /** @throws IllegalArgumentException if the input is not a usable tar file; the message states the reason */
    public static RootFileSystem read(InputStream source) throws IOException {
        BufferedInputStream in = new BufferedInputStream(source);
        in.mark(2);
        boolean gzip = in.read() == 0x1F && in.read() == 0x8B;
        in.reset();
        try {
            TarReader reader = new TarReader(gzip ? new GZIPInputStream(in, 1 << 16) : in);
            for (byte[] header = reader.take(BLOCK); !Arrays.equals(header, new byte[BLOCK]); ) {
                reader.entry(header);
                header = reader.take(BLOCK);
            }
            return reader.files;
        } catch (EOFException e) {
            throw new IllegalArgumentException("it is truncated, or is not a tar file", e);
        }
    }

    private void entry(byte[] header) throws IOException {
        verify(header);
        long size = octal(header, 124, 12);
        byte type = header[156];
        if (type == 'L' || type == 'K' || type == 'x' || type == 'g') {
            extension(type, size);
            return;
        }
        String prefix = text(header, 257, 6).equals("ustar") ? text(header, 345, 155) : "";
        String path = extended.getOrDefault(PATH, prefix + "/" + text(header, 0, 100));
        String link = extended.getOrDefault(LINK, text(header, 157, 100));
        if (type == 'S' || extended.keySet().stream().anyMatch(key -> key.startsWith("GNU.sparse"))) {
            throw new IllegalArgumentException(path + " is a sparse file. Create the tar file without --sparse");
        }
        extended.clear();
        int mode = (int) octal(header, 100, 8) & 07777;
        files.requireSpace(size);
        byte[] content = content(size);
        switch (type) {
            case 0, '0', '7' -> files.addFile(path, mode, Bytes.wrap(content));
            case '1' -> files.addHardLink(path, link);
            case '2' -> files.addSymlink(path, link);
            case '5' -> files.addDirectory(path, mode);
            default -> {
                // The guest's kernel provides its own devices.
            }
        }
    }

    private void extension(byte type, long size) throws IOException {
        if (size > EXTENSION_BYTES_MAX) {
            throw corrupt();
        }
        byte[] content = content(size);
        if (type == 'L' || type == 'K') {
            extended.put(type == 'L' ? PATH : LINK, text(content, 0, content.length));
        } else if (type == 'x') {
            paxRecords(new String(content, StandardCharsets.ISO_8859_1));
        }
    }

    /** Each record has the form "LENGTH KEY=VALUE\n", where the length covers the whole record. */
    private void paxRecords(String records) {
        try {
            for (int start = 0; start < records.length(); ) {
                int space = records.indexOf(' ', start);
                int equals = records.indexOf('=', space);
                int end = start + Integer.parseInt(records.substring(start, space));
                extended.put(records.substring(space + 1, equals), records.substring(equals + 1, end - 1));
                start = end;
            }
        } catch (IndexOutOfBoundsException | NumberFormatException e) {
            throw corrupt();
        }
    }

    private static void verify(byte[] header) {
        long sum = 0;
        for (int i = 0; i < BLOCK; i++) {
            sum += i >= CHECKSUM && i < CHECKSUM + CHECKSUM_BYTES ? ' ' : header[i] & 0xFF;
        }
        if (sum != octal(header, CHECKSUM, CHECKSUM_BYTES)) {
            throw corrupt();
        }
    }

    private static IllegalArgumentException corrupt() {
        return new IllegalArgumentException("it is not a tar file, or is corrupt. Only gzip compression is supported");
    }

    private static long octal(byte[] header, int offset, int length) {
        String digits = text(header, offset, length).strip();
        if (!digits.matches("[0-7]*")) {
            throw corrupt();
        }
        return digits.isEmpty() ? 0 : Long.parseLong(digits, 8);
    }

    private static String text(byte[] bytes, int offset, int max) {
        int length = 0;
        while (length < max && bytes[offset + length] != 0) {
            length++;
        }
        return new String(bytes, offset, length, StandardCharsets.ISO_8859_1);
    }

    private byte[] content(long size) throws IOException {
        byte[] content = take((int) size);
        take(Math.floorMod(-size, BLOCK));
        return content;
    }

    private byte[] take(int count) throws IOException {
        byte[] bytes = in.readNBytes(count);
        if (bytes.length < count) {
            throw new EOFException();
        }
        return bytes;
    }
}
