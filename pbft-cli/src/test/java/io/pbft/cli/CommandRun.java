package io.pbft.cli;

import java.io.PrintWriter;
import java.io.StringWriter;

/** The exit code and output of a command that ran in this process. */
public record CommandRun(int exit, String out, String err) {
    public static CommandRun of(Object... words) {
        String[] args = new String[words.length];
        for (int i = 0; i < words.length; i++) {
            args[i] = words[i].toString();
        }
        StringWriter out = new StringWriter();
        StringWriter err = new StringWriter();
        int exit = Main.run(new PrintWriter(out, true), new PrintWriter(err, true), args);
        return new CommandRun(exit, out.toString(), err.toString());
    }
}
