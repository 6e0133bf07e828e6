package io.pbft.trials.chaos;

import io.pbft.benchmarks.Programs;
import java.io.Closeable;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Random;

/**
 * An ext4 file system of one machine. Its image has no name and is mounted only in the trial's mount namespace, so Linux
 * frees it when the last process of the trial ends.
 */
final class Disk {
    private static final int FLIPS = 32;

    private final Path root;
    private final Path image;
    private final Path device;

    /** Keeps the loop device attached to the image while the file system is not mounted. */
    private final Closeable openDevice;

    private Disk(Path root, Path image) throws IOException {
        this.root = root;
        this.image = image;
        this.device = Path.of(Programs.run("findmnt", "--noheadings", "--output=SOURCE", "--mountpoint", root));
        this.openDevice = new FileInputStream(ownDevice().toFile());
    }

    static Disk mount(Path root, long bytes) throws IOException {
        Path image = Path.of(Files.createDirectories(root).toRealPath() + ".image");
        try {
            Programs.run("truncate", "-s", bytes, image);
            Programs.run("mkfs.ext4", "-qF", "-m0", "-N16384", "-Elazy_journal_init=1,nodiscard", image);
            Programs.run("mount", "-o", "loop,noinit_itable", image, root);
        } finally {
            Files.deleteIfExists(image);
        }
        return new Disk(root, image);
    }

    Path root() {
        return root;
    }

    /** Discards every write that has not reached the device. All further access fails until {@link #remount}. */
    void shutDown() throws IOException {
        Linux.shutDownFileSystem(root, ownDevice());
    }

    /** Drops the page cache, and recovers the file system from its log. */
    void remount() throws IOException {
        Programs.run("umount", root);
        Programs.run("mount", "-o", "noinit_itable", ownDevice(), root);
    }

    /** Returns the device, after checking that it is a loop device on this disk's image. */
    private Path ownDevice() throws IOException {
        Path backingFile = Path.of("/sys/block/" + device.getFileName() + "/loop/backing_file");
        if (!Files.exists(backingFile) || !Files.readString(backingFile).equals(image + " (deleted)\n")) {
            throw new IOException("Refusing to use " + device + ", because it is not the loop device of " + image);
        }
        return device;
    }

    void unmount() throws IOException {
        Programs.run("umount", root);
        openDevice.close();
    }

    /** Allocates all free blocks, without writing them. */
    void fill() throws IOException {
        Programs.run("sh", "-c", "fallocate -l 1T \"$0\" || true", root.resolve("filler"));
        if (Files.getFileStore(root).getUsableSpace() > 1 << 20) {
            throw new IOException("Cannot fill the file system at " + root);
        }
    }

    void free() throws IOException {
        Files.deleteIfExists(root.resolve("filler"));
    }

    /** Flips random bits among the first {@code limit} bytes of a file. */
    static void corrupt(Path path, long limit, Random random) throws IOException {
        try (RandomAccessFile file = new RandomAccessFile(path.toFile(), "rw")) {
            for (int i = 0; i < FLIPS; i++) {
                long offset = random.nextLong(Math.min(limit, file.length()));
                file.seek(offset);
                int flipped = file.read() ^ (1 << random.nextInt(Byte.SIZE));
                file.seek(offset);
                file.write(flipped);
            }
        }
    }
}
