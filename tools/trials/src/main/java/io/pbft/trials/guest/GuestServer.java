package io.pbft.trials.guest;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * A Debian server and its command line.
 *
 * @param port the port on which it listens inside the guest
 */
record GuestServer(String debianPackage, int port, List<String> command) {
    static final GuestServer VALKEY = new GuestServer(
            "valkey-server",
            6379,
            List.of(
                    "/usr/bin/valkey-server",
                    "--save",
                    "",
                    "--dir",
                    "/tmp",
                    "--protected-mode",
                    "no",
                    "--enable-debug-command",
                    "yes",
                    "--enable-protected-configs",
                    "yes"));

    static final GuestServer MEMCACHED = new GuestServer("memcached", 11211, List.of("/usr/bin/memcached"));
    static final GuestServer NGINX = new GuestServer("nginx", 80, List.of("/usr/sbin/nginx", "-e", "stderr"));

    /** Returns the image, which is built on first use. */
    Path image(Path images) throws IOException, InterruptedException {
        Path image = Files.createDirectories(images).resolve(debianPackage + ".tar");
        if (!Files.exists(image)) {
            Path additions = Files.createDirectories(images.resolve(debianPackage));
            if (equals(NGINX)) {
                NginxTrial.writeSite(additions);
            }
            System.err.print(Shell.runPbft("guest", "image", debianPackage, "--add", additions, "--output", image));
        }
        return image;
    }
}
