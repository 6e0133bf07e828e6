package io.pbft.trials.guest;

import java.io.IOException;
import java.util.List;

/** Manages a Valkey guest with the {@code pbft guest} commands. */
final class CommandsTrial {
    private static final Server VALKEY = Server.VALKEY;

    private CommandsTrial() {}

    static void run(GuestCluster cluster) throws IOException, InterruptedException {
        int port = cluster.serve(VALKEY);
        redis(port, "set", "saved", "in-a-file");
        Shell.find("(OK)", redis(port, "save"));
        redis(port, "set", "unsaved", "in-memory");
        Shell.find("(?s)^(REDIS|VALKEY).*in-a-file", cluster.command("cat", VALKEY, "/tmp/dump.rdb"));
        Shell.find("(listening on port 6379)", cluster.command("restart", VALKEY));
        Shell.find("^(in-a-file)\n\n$", redis(port, "mget", "saved", "unsaved"));
        Shell.find("(Received SIGTERM)", cluster.command("log", VALKEY));
        Shell.find("(?s)(running).*starts +2", cluster.command("status", VALKEY));
        cluster.remove(VALKEY);
        String status = Shell.pbft("guest", "status", "--dir", cluster.directory(), "--json");
        Shell.check(!status.contains(VALKEY.debianPackage()), "The guest was not removed: " + status);
        System.out.println("commands: cat, restart, log, status and remove passed");
    }

    private static String redis(int port, Object... command) throws IOException, InterruptedException {
        return Shell.run(Shell.words(List.of("redis-cli", "-h", "127.0.0.1", "-p", Integer.toString(port)), command));
    }
}
