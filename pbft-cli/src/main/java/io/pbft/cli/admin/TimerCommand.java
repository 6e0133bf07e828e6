package io.pbft.cli.admin;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.governance.ProposeOptions;
import io.pbft.cli.support.CommandGroup;
import io.pbft.client.admin.internal.AdminConnection;
import io.pbft.client.admin.internal.TimerChanges;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.membership.TimerInfo;
import io.pbft.protocol.service.Timer;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import io.pbft.support.text.Phrases;
import io.pbft.support.text.TerminalText;
import java.io.PrintWriter;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.function.ToIntFunction;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Implements {@code pbft timer}, with which administrators list and cancel the timers that clients have set. */
@Command(
        name = "timer",
        description = "List or cancel the timers that clients have set.",
        subcommands = {TimerCommand.ListTimers.class, TimerCommand.Cancel.class})
public final class TimerCommand extends CommandGroup {
    /** Runs {@code work} on a connection with the administrators' keys. */
    private static int withConnection(AdminOptions options, ToIntFunction<AdminConnection> work) {
        try (AdminConnection connection = options.connect()) {
            return work.applyAsInt(connection);
        }
    }

    private static void requireClient(AdminConnection session, int client) {
        if (session.readRegistry().clients().stream().noneMatch(registration -> registration.id() == client)) {
            throw CliException.usage("There is no client " + client + ". To list the clients, run pbft config.");
        }
    }

    /** Implements {@code pbft timer list}. */
    @Command(
            name = "list",
            description = {
                "List the timers that are waiting or have failed.",
                "Each line has the client, the name, the phase, the due time and the named service, if any, separated"
                        + " by tabs. A service's own timers have the word 'service' in place of the client."
            },
            footer = {"Examples:", "  pbft timer list --dir D --owner 3"})
    static final class ListTimers implements Callable<Integer> {
        @Spec
        private CommandSpec spec;

        @Mixin
        private AdminOptions options;

        @Option(names = "--owner", paramLabel = "J", description = "List only the timers of client J.")
        private Optional<Integer> owner = Optional.empty();

        @Override
        public Integer call() {
            return withConnection(options, session -> {
                owner.ifPresent(client -> requireClient(session, client));
                TimerChanges timers = new TimerChanges(session);
                print(timers.list(timer -> owner.isEmpty() || owner.get() == timer.client()));
                return Exit.OK;
            });
        }

        private void print(List<TimerInfo> timers) {
            PrintWriter out = spec.commandLine().getOut();
            if (options.json()) {
                ObjectNode document = Json.object();
                ArrayNode rows = document.putArray("timers");
                timers.forEach(timer -> rows.addObject()
                        .put("client", timer.client())
                        .put("setByService", timer.client() == TimerInfo.SERVICE_CLIENT)
                        .put("name", timer.name())
                        .put("phase", phase(timer))
                        .put("timeMillis", timer.timeMillis())
                        .put("service", timer.service()));
                Json.print(out, document);
                return;
            }
            for (TimerInfo timer : timers) {
                String setter =
                        timer.client() == TimerInfo.SERVICE_CLIENT ? "service" : Integer.toString(timer.client());
                out.println(setter + "\t" + TerminalText.escapeLine(timer.name()) + "\t" + phase(timer) + "\t"
                        + Instant.ofEpochMilli(timer.timeMillis()) + "\t" + TerminalText.escapeLine(timer.service()));
            }
            out.flush();
        }

        private static String phase(TimerInfo timer) {
            return (timer.failed() ? Timer.Phase.FAILED : Timer.Phase.WAITING).name();
        }
    }

    /** Implements {@code pbft timer cancel}. */
    @Command(
            name = "cancel",
            description = {
                "Cancel one or all timers of a client without executing their operations.",
                "Exits with 1 if a name is given and the client has no such timer. Under a charter, the"
                        + " timers of a revoked client need no proposal."
            },
            footer = {"Examples:", "  pbft timer cancel --dir D 3", "  pbft timer cancel --dir D 3 rent"})
    static final class Cancel implements Callable<Integer> {
        @Spec
        private CommandSpec spec;

        @Mixin
        private AdminOptions options;

        @Mixin
        private ProposeOptions proposal;

        @Parameters(index = "0", paramLabel = "J", description = "The client that set the timers.")
        private int client;

        @Parameters(
                index = "1",
                arity = "0..1",
                paramLabel = "NAME",
                description = "The name of the timer. By default, all timers of the client are cancelled.")
        @SuppressWarnings("FieldCanBeFinal") // Picocli assigns it.
        private Optional<String> name = Optional.empty();

        @Override
        public Integer call() {
            // An empty name means all timers on the wire, which an unset shell variable must not trigger.
            if (name.filter(text -> text.isEmpty() || Bytes.utf8(text).size() > Timer.NAME_BYTES_MAX)
                    .isPresent()) {
                throw CliException.usage("NAME: a timer's name has 1 to " + Timer.NAME_BYTES_MAX + " bytes.");
            }
            boolean withoutApprovals = proposal.isOmittedUnderCharter();
            if (!withoutApprovals && proposal.isRequested()) {
                return proposal.write(admin -> List.of(new Action.CancelTimers(
                        ProposeOptions.client(admin, client).id(), name.orElse(""))));
            }
            return withConnection(options, session -> {
                requireClient(session, client);
                if (!withoutApprovals) {
                    session.requireSignatures(session.readRegistry());
                } else if (session.readRegistry().find(client).orElseThrow().active()) {
                    throw ProposeOptions.missingOption();
                }
                TimerChanges timers = new TimerChanges(session);
                long count = options.dryRun()
                        ? timers.list(timer -> timer.client() == client
                                        && name.orElse(timer.name()).equals(timer.name()))
                                .size()
                        : timers.cancel(client, name.orElse(""));
                print(count);
                return count == 0 && name.isPresent() ? Exit.NEGATIVE_RESULT : Exit.OK;
            });
        }

        private void print(long count) {
            PrintWriter out = spec.commandLine().getOut();
            if (options.json()) {
                Json.print(
                        out,
                        Json.object()
                                .put("client", client)
                                .put("timers", count)
                                .put("changed", count > 0 && !options.dryRun()));
            } else {
                out.println((options.dryRun() ? "Would cancel " : "Cancelled ") + Phrases.pluralize(count, "timer")
                        + " of client " + client + ".");
            }
        }
    }
}
