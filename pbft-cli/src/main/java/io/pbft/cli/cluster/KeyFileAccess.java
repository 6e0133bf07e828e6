package io.pbft.cli.cluster;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;

/** The owner, group and mode of a private key file. */
record KeyFileAccess(int owner, int group, int mode) {
    /** The only mode with which a group may read a key, provided that root owns the file. */
    private static final int SHARED_BY_ROOT = 0440;

    static KeyFileAccess of(Path file, LinkOption... options) throws IOException {
        Map<String, Object> found = Files.readAttributes(file, "unix:uid,gid,mode", options);
        return new KeyFileAccess(number(found, "uid"), number(found, "gid"), number(found, "mode") & 0777);
    }

    private static int number(Map<String, Object> attributes, String name) {
        return (Integer) Objects.requireNonNull(attributes.get(name));
    }

    /** Corrects a mode that pbft would reject, because such a mode can be the reason for replacing the key. */
    KeyFileAccess usable() {
        return owner == 0 && mode == SHARED_BY_ROOT ? this : new KeyFileAccess(owner, group, (mode & 0700) | 0400);
    }

    /** Returns whether a user could read a file with these attributes, but not a file with the other ones. */
    boolean addsReaderTo(KeyFileAccess other) {
        return owner != other.owner || (mode == SHARED_BY_ROOT && !equals(other));
    }

    /** Sets the attributes of a file that has {@code before}, without following a symbolic link. */
    void applyTo(Path file, KeyFileAccess before) throws IOException {
        if (owner != before.owner) {
            Files.setAttribute(file, "unix:uid", owner, NOFOLLOW_LINKS);
        }
        if (group != before.group) {
            try {
                Files.setAttribute(file, "unix:gid", group, NOFOLLOW_LINKS);
            } catch (FileSystemException e) {
                // After 'chown USER key.pem', the owner is usually not in the file's group, which has no access anyway.
                if (mode == SHARED_BY_ROOT) {
                    throw e;
                }
            }
        }
        if (mode != before.mode) {
            Files.setAttribute(file, "unix:mode", mode, NOFOLLOW_LINKS);
        }
    }

    /** Returns the shell commands that give a file these attributes. */
    String commandsFor(String file) {
        return "chown " + owner + ":" + group + " " + file + " && chmod " + Integer.toOctalString(mode) + " " + file;
    }
}
