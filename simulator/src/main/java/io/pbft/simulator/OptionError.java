package io.pbft.simulator;

/** Reports an invalid option. The message names the option and the problem. */
public final class OptionError extends IllegalArgumentException {
    private static final long serialVersionUID = 1L;

    public OptionError(String option, String expected, String found) {
        super(option + ": expected " + expected + ", found '" + found + "'");
    }

    OptionError(String option, String problem) {
        super(option + ": " + problem);
    }
}
