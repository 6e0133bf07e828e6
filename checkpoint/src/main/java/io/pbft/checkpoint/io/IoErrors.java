package io.pbft.checkpoint.io;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.NoSuchFileException;

/** Describes I/O errors in messages for operators. */
public final class IoErrors {
    /** After a failed write, intact files can be unreadable or read-only. {@code mount -o remount} may not end that. */
    public static final String REMOUNT_ADVICE =
            "After an I/O error, first unmount the file system and mount it again, because the data may be intact";

    private IoErrors() {}

    /** Returns the cause of an error. The messages of some exceptions contain only the file name. */
    public static String reason(IOException e) {
        if (e instanceof AccessDeniedException) {
            return "permission denied";
        }
        if (e instanceof NoSuchFileException) {
            return "no such file";
        }
        String message = e.getMessage();
        return message == null ? e.getClass().getSimpleName() : message;
    }
}
