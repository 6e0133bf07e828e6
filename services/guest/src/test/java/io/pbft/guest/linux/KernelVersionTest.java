package io.pbft.guest.linux;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.guest.linux.TestProcess.Call;
import java.util.List;
import org.junit.jupiter.api.Test;

class KernelVersionTest {
    private static final int PR_SET_SECCOMP = 22;
    private static final int PR_SET_NO_NEW_PRIVS = 38;
    private static final int PR_CAP_AMBIENT = 47;
    private static final int RAISE = 2;
    private static final int CLEAR_ALL = 4;

    private final TestProcess process = new TestProcess();

    @Test
    void processCanDropPrivilegesButCannotGainThem() {
        assertThat(process.call(Call.PRCTL, PR_CAP_AMBIENT, CLEAR_ALL)).isZero();
        assertThat(process.call(Call.PRCTL, PR_SET_NO_NEW_PRIVS, 1)).isZero();
        assertThat(process.call(Call.PRCTL, PR_CAP_AMBIENT, RAISE)).isEqualTo(-Errno.EPERM);
        assertThat(process.call(Call.SETGROUPS)).isEqualTo(-Errno.EPERM);
        assertThat(process.call(Call.PRCTL, PR_SET_SECCOMP, 1)).isEqualTo(-Errno.EINVAL);
    }

    @Test
    void snapshotRetainsTheVersionUntilTheNextStart() {
        process.guest = Guest.create(process.image, process.store);
        Program old = new Program(List.of(TestGuests.PATH), List.of(), 8 << 20, 8 << 20, KernelVersion.V2);
        process.guest.start(process.image, old, TestProcess.START_MILLIS, TestProcess.SEED);
        process.snapshotAndRestore();
        assertThat(process.call(Call.PRCTL, PR_CAP_AMBIENT, CLEAR_ALL)).isEqualTo(-Errno.EINVAL);
        assertThat(process.call(Call.SETGROUPS)).isEqualTo(-Errno.ENOSYS);
        assertThat(process.readFile("/etc/passwd"))
                .isEqualTo("root:x:0:0::/:/bin/false\nguest:x:1000:1000::/:/bin/false\n");
        assertThat(process.readFile("/etc/group")).isEqualTo("root:x:0:\nguest:x:1000:\n");
        assertThat(process.store.get(new byte[] {'v'}))
                .as("a key that release 0.3.0 does not write")
                .isNull();

        process.restart();
        assertVersion3();
        process.snapshotAndRestore();
        assertVersion3();
    }

    private void assertVersion3() {
        assertThat(process.call(Call.PRCTL, PR_CAP_AMBIENT, CLEAR_ALL)).isZero();
        assertThat(process.readFile("/etc/passwd")).endsWith("\nnobody:x:65534:65534::/:/bin/false\n");
        assertThat(process.readFile("/etc/group")).endsWith("\nnogroup:x:65534:\n");
    }
}
