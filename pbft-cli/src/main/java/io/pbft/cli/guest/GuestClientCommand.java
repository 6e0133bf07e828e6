package io.pbft.cli.guest;

import io.pbft.cli.cluster.ClientIdentityOptions;
import io.pbft.client.ClientConfig;
import io.pbft.client.NotSentException;
import io.pbft.client.OperationFailedException;
import io.pbft.client.OutcomeUnknownException;
import io.pbft.client.PbftClient;
import io.pbft.guest.front.GuestClient;
import io.pbft.guest.wire.GuestLimits;
import io.pbft.support.CliException;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.concurrent.Callable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** Base class of the commands that send requests to the guest service. */
abstract class GuestClientCommand implements Callable<Integer> {
    /** How long a guest has to exit after SIGTERM. */
    static final Duration STOP_GRACE_PERIOD = Duration.ofSeconds(10);

    private static final Duration CLOSE_TIMEOUT = Duration.ofMillis(200);

    @Spec
    private CommandSpec spec;

    @Mixin
    private ClientIdentityOptions identity;

    /** Performs the command, and returns its exit code. */
    abstract int run(GuestClient guests, PrintWriter out) throws Exception;

    ClientIdentityOptions identity() {
        return identity;
    }

    PrintWriter out() {
        return spec.commandLine().getOut();
    }

    PrintWriter err() {
        return spec.commandLine().getErr();
    }

    static String requireValidName(String name) {
        try {
            return GuestLimits.requireName(name);
        } catch (IllegalArgumentException e) {
            throw CliException.usage(String.valueOf(e.getMessage()), e);
        }
    }

    @Override
    public Integer call() throws Exception {
        PrintWriter out = out();
        ClientConfig config = identity.config().withCloseTimeout(CLOSE_TIMEOUT);
        String activate =
                "pbft upgrade activate --dir " + identity.clusterDirectory().path();
        try (PbftClient client = PbftClient.connect(config)) {
            return run(new GuestClient(client), out);
        } catch (OperationFailedException e) {
            if (String.valueOf(e.getMessage()).contains("no service of that name")) {
                throw CliException.failed("The guest service is not active in this cluster. Upgrade all replicas and"
                        + " run " + activate + " --service guest=3");
            }
            throw e;
        } catch (GuestClient.ThrottledException e) {
            throw CliException.failed(String.valueOf(e.getMessage()));
        } catch (NotSentException | OutcomeUnknownException e) {
            throw CliException.unreachable(
                    "The cluster did not respond in time, so the command may or may not have taken effect."
                            + identity.connectionProblem()
                                    .map(problem -> " " + problem + ".")
                                    .orElse("") + " See: pbft status --dir "
                            + identity.clusterDirectory().path(),
                    e);
        } finally {
            out.flush();
        }
    }

    /** Asks the guest's process to exit, and warns if it does not. */
    void stop(GuestClient guests, String name) throws InterruptedException {
        if (!guests.stop(name, STOP_GRACE_PERIOD)) {
            err().println("pbft: " + name + " did not exit within " + STOP_GRACE_PERIOD.toSeconds()
                    + " s after SIGTERM and is killed");
        }
    }
}
