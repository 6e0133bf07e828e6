package io.pbft.dist;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/** Runs the Debian package's postinst script with shell functions in place of the commands that change the system. */
class ServiceUserTest {
    @Test
    void newUserHasNoHome() throws Exception {
        assertThat(configure("false", 0)).contains("adduser", "--home /nonexistent");
    }

    @Test
    void upgradeRemovesTheDataDirectoryAsHome() throws Exception {
        String user = "echo pbft:x:1:1::/var/lib/pbft:/bin/false";
        assertThat(configure(user, 0)).isEqualTo("usermod --home /nonexistent pbft\n");
        assertThat(configure(user, 8)).contains("the next time that the replica is stopped");
    }

    @Test
    void upgradeKeepsAHomeThatTheOperatorChose() throws Exception {
        assertThat(configure("echo pbft:x:1:1::/srv/pbft:/bin/false", 0)).isEmpty();
    }

    private static String configure(String getent, int usermodExit) throws IOException, InterruptedException {
        String stubs = """
            getent() { %s; }
            adduser() { echo adduser "$@"; }
            usermod() { echo usermod "$@"; return %s; }
            install() { :; }
            systemctl() { :; }
            """.formatted(getent, usermodExit);
        String script = stubs + Files.readString(Path.of("src/deb/control/postinst"));
        Process process = new ProcessBuilder("sh", "-c", script, "postinst", "configure")
                .redirectErrorStream(true)
                .start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(process.waitFor()).as(output).isZero();
        return output;
    }
}
