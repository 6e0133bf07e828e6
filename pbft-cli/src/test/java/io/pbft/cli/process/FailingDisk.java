package io.pbft.cli.process;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/**
 * An ext4 file system whose device can reject all writes, so that they reach the page cache but fsync fails. It needs root.
 *
 * <p>The image becomes immutable for this purpose. An image on a full file system would lose data silently, because
 * Linux's loop device can report a partial write as complete.
 */
public final class FailingDisk implements AutoCloseable {
    private static final String MOUNT = "mount -o loop,noinit_itable outer/disk.image outer/disk";

    private final Path directory;

    /** Uses an existing directory for the images and mount points. */
    public FailingDisk(Path directory) {
        this.directory = directory;
    }

    /** Mounts a file system without a journal, which stays writable after a failure. Returns whether this user could. */
    public boolean mount() throws IOException {
        // The outer image provides a file system with immutable files.
        return succeeds("""
                for name in outer outer/disk; do
                    truncate -s 400m $name.image
                    mkfs.ext4 -q -b 4096 -O ^has_journal $name.image
                    mkdir $name
                    mount -o loop,errors=continue,noinit_itable $name.image $name
                done""");
    }

    /** Formats the disk again, with ext4's default journal. */
    public void reformatWithJournal() throws IOException {
        run("umount outer/disk; mkfs.ext4 -qF -b 4096 outer/disk.image; " + MOUNT);
    }

    /** Makes ext4 commit its journal during an outage, which turns the file system read-only. */
    public void abortJournal() throws IOException {
        run("""
                chattr +i outer/disk.image
                touch outer/disk/abort && sync -f outer/disk || true
                chattr -i outer/disk.image
                ! touch outer/disk/aborted""");
    }

    public void mountReadOnly() throws IOException {
        run("mount -o remount,bind,ro outer/disk");
    }

    /** Leaves the cache as a process does that is killed right after a failed fsync. */
    public void failToAppend(Path file, Bytes content) throws IOException {
        fail();
        try (FileChannel channel = FileChannel.open(file, StandardOpenOption.APPEND)) {
            channel.write(content.asReadOnlyBuffer());
            assertThatThrownBy(() -> channel.force(false)).isInstanceOf(IOException.class);
        }
        repair();
    }

    public void remount() throws IOException {
        run("umount outer/disk; " + MOUNT);
    }

    public Path path() {
        return directory.resolve("outer/disk");
    }

    public void fail() throws IOException {
        run("sync -f outer/disk; chattr +i outer/disk.image");
    }

    public void repair() throws IOException {
        run("chattr -i outer/disk.image");
    }

    /** Runs {@code action} while reads of file contents fail, because the device ends before them. */
    public void withFailingReads(Runnable action) throws IOException {
        String resize = "; losetup --set-capacity $(losetup -nO NAME -j outer/disk.image)";
        run("sync -f outer/disk; cp outer/disk.image copy.image; truncate -s 8m outer/disk.image" + resize);
        action.run();
        run("dd if=copy.image of=outer/disk.image bs=1M conv=notrunc,sparse" + resize);
    }

    /** Makes the next reads return the content of the device, as a lack of memory would. */
    public void dropCache() throws IOException {
        run("find outer/disk -type f -exec dd if={} iflag=nocache count=0 ';'");
    }

    @Override
    public void close() throws IOException {
        run("if mountpoint outer; then umount --lazy outer; fi");
    }

    private void run(String script) throws IOException {
        if (!succeeds(script)) {
            throw new IOException("Cannot run " + script);
        }
    }

    private boolean succeeds(String script) throws IOException {
        Process shell = new ProcessBuilder("sh", "-ec", "exec > /dev/null 2>&1; " + script)
                .directory(directory.toFile())
                .start();
        return shell.onExit().join().exitValue() == 0;
    }
}
