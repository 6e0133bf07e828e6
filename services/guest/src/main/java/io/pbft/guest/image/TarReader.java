package io.pbft.guest.image;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.pbft.crypto.Bytes;
import java.io.BufferedInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.util.zip.GZIPInputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;
import org.apache.commons.compress.archivers.tar.TarConstants;
import org.apache.commons.compress.archivers.zip.ZipEncodingHelper;
import org.apache.commons.io.input.TaggedInputStream;
import org.jspecify.annotations.Nullable;

/**
 * Reads a tar file, optionally compressed with gzip, with Commons Compress. Devices and FIFOs are skipped. Only clients
 * read tar files, so the library has no influence on replicated results.
 */
public final class TarReader {
    private static final String TRUNCATED = "it is truncated, or is not a tar file";
    private static final String CORRUPT = "it is not a tar file, or is corrupt. Only gzip compression is supported";

    private TarReader() {}

    /** @throws IllegalArgumentException if the input is not a usable tar file; the message states the reason */
    public static RootFileSystem read(InputStream source) throws IOException {
        BufferedInputStream in = new BufferedInputStream(source);
        in.mark(2);
        boolean gzip = in.read() == 0x1F && in.read() == 0x8B;
        in.reset();
        try {
            return readUncompressed(new TaggedInputStream(gzip ? new GZIPInputStream(in, 1 << 16) : in));
        } catch (EOFException e) {
            throw new IllegalArgumentException(TRUNCATED, e);
        }
    }

    private static RootFileSystem readUncompressed(TaggedInputStream in) throws IOException {
        RootFileSystem files = new RootFileSystem();
        StrictStream tar = new StrictStream(in);
        try {
            for (TarArchiveEntry entry = tar.next(); entry != null; entry = tar.next()) {
                add(entry, tar, files);
            }
            return files;
        } catch (IOException e) {
            in.throwIfCauseOf(e);
            throw new IllegalArgumentException(tar.inContent ? TRUNCATED : CORRUPT, e);
        }
    }

    private static void add(TarArchiveEntry entry, StrictStream tar, RootFileSystem files) throws IOException {
        String path = tar.toByteString(entry.getName(), tar.header.getName());
        String link = tar.toByteString(entry.getLinkName(), tar.header.getLinkName());
        if (entry.isSparse()) {
            throw new IllegalArgumentException(path + " is a sparse file. Create the tar file without --sparse");
        }
        int mode = entry.getMode() & 07777;
        files.requireSpace(entry.getSize());
        byte[] content = tar.readAllBytes();
        switch (entry.getLinkFlag()) {
            case TarConstants.LF_OLDNORM, TarConstants.LF_NORMAL, TarConstants.LF_CONTIG ->
                files.addFile(path, mode, Bytes.wrap(content));
            case TarConstants.LF_LINK -> files.addHardLink(path, link);
            case TarConstants.LF_SYMLINK -> files.addSymlink(path, link);
            case TarConstants.LF_DIR -> files.addDirectory(path, mode);
            default -> {
                // The guest's kernel provides its own devices.
            }
        }
    }

    /** Rejects a missing end marker, an invalid checksum and unbounded extension headers, which the library accepts. */
    private static final class StrictStream extends TarArchiveInputStream {
        private static final int EXTENSION_BYTES_MAX = 1 << 20;
        private static final int HEADERS_PER_ENTRY_MAX = 16;

        /** The current entry's own header, without its extensions. */
        TarArchiveEntry header = new TarArchiveEntry("");

        boolean inContent;
        private int headerCount;
        private boolean hasPaxHeader;

        StrictStream(InputStream in) {
            super(in, TarConstants.DEFAULT_RCDSIZE, TarConstants.DEFAULT_RCDSIZE, ISO_8859_1.name(), true);
        }

        @Nullable
        TarArchiveEntry next() throws IOException {
            headerCount = 0;
            hasPaxHeader = false;
            inContent = false;
            TarArchiveEntry entry = getNextEntry();
            inContent = true;
            return entry;
        }

        @Override
        protected byte @Nullable [] readRecord() throws IOException {
            byte[] record = super.readRecord();
            if (record == null && !isAtEOF()) {
                throw new IllegalArgumentException(TRUNCATED);
            }
            if (!isAtEOF() && !isEOFRecord(record)) {
                header = new TarArchiveEntry(record, ZipEncodingHelper.getZipEncoding(ISO_8859_1.name()), true);
                hasPaxHeader |= header.isPaxHeader();
                boolean extension = header.isPaxHeader()
                        || header.isGlobalPaxHeader()
                        || header.isGNULongNameEntry()
                        || header.isGNULongLinkEntry();
                if (!header.isCheckSumOK()
                        || ++headerCount > HEADERS_PER_ENTRY_MAX
                        || (extension && header.getSize() > EXTENSION_BYTES_MAX)) {
                    throw new IllegalArgumentException(CORRUPT);
                }
            }
            return record;
        }

        /** Returns a name with one character per byte. The library decodes the names of pax headers as UTF-8. */
        String toByteString(String name, String nameInHeader) {
            if (!hasPaxHeader || name.equals(nameInHeader)) {
                return name;
            }
            if (name.indexOf('\uFFFD') >= 0) {
                throw new IllegalArgumentException(name + " is not UTF-8. Create the tar file with --format=gnu");
            }
            return new String(name.getBytes(UTF_8), ISO_8859_1);
        }
    }
}
