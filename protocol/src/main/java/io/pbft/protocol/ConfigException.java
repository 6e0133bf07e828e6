package io.pbft.protocol;

import java.io.Serial;

/** Reports an invalid configuration. The message names the file, the JSON path, and the expected and actual values. */
public final class ConfigException extends RuntimeException {
    @Serial
    private static final long serialVersionUID = 1L;

    private final String file;
    private final String path;

    /**
     * Creates the exception.
     *
     * @param path the JSON path, for example {@code replicas[2].port}, or empty for the whole document
     */
    public ConfigException(String file, String path, String problem) {
        super(file + ": " + (path.isEmpty() ? "" : path + ": ") + problem);
        this.file = file;
        this.path = path;
    }

    public String file() {
        return file;
    }

    public String path() {
        return path;
    }
}
