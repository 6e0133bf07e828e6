package io.pbft.client;

/** Reports a missing or invalid configuration or key file. The message identifies the setting or file. */
public final class ConfigException extends PbftException {
    private static final long serialVersionUID = 1L;

    ConfigException(String message) {
        super(message);
    }

    ConfigException(String message, Throwable cause) {
        super(message, cause);
    }
}
