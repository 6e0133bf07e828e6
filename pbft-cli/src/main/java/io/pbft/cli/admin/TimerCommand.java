package io.pbft.cli.admin;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.governance.Authority;
import io.pbft.cli.support.CommandGroup;
import io.pbft.cli.support.CommandResult;
import io.pbft.client.admin.internal.TimerQueries;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.membership.TimerInfo;
import io.pbft.protocol.service.Timer;
import io.pbft.support.CliException;
import io.pbft.support.text.Json;
import io.pbft.support.text.TerminalText;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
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
            try (AdminSession session = options.connect()) {
                owner.ifPresent(client -> session.requireClient(session.readRegistry(), client));
                List<TimerInfo> timers =
                        new TimerQueries(session).list(timer -> owner.isEmpty() || owner.get() == timer.client());
                return describe(timers).print(spec.commandLine().getOut(), options.json());
            }
        }

        static CommandResult describe(List<TimerInfo> timers) {
            ObjectNode document = Json.object();
            ArrayNode rows = document.putArray("timers");
            List<String> lines = new ArrayList<>();
            for (TimerInfo timer : timers) {
                boolean byService = timer.client() == TimerInfo.SERVICE_CLIENT;
                String phase = (timer.failed() ? Timer.Phase.FAILED : Timer.Phase.WAITING).name();
                rows.addObject()
                        .put("client", timer.client())
                        .put("setByService", byService)
                        .put("name", timer.name())
                        .put("phase", phase)
                        .put("timeMillis", timer.timeMillis())
                        .put("service", timer.service());
                lines.add((byService ? "service" : Integer.toString(timer.client())) + "\t"
                        + TerminalText.escapeLine(timer.name()) + "\t" + phase + "\t"
                        + Instant.ofEpochMilli(timer.timeMillis()) + "\t" + TerminalText.escapeLine(timer.service()));
            }
            return new CommandResult(lines, document);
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
    static final class Cancel extends AdminCommand {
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
        Authority withoutVote() {
            // The operator's signature suffices for a revoked client. For any other, the submission requires a
            // proposal.
            return new AdministratorAuthority(proposal, options);
        }

        @Override
        protected CommandResult run() {
            // An empty name means all timers on the wire, which an unset shell variable must not trigger.
            if (name.filter(text -> text.isEmpty() || Bytes.utf8(text).size() > Timer.NAME_BYTES_MAX)
                    .isPresent()) {
                throw CliException.usage("NAME: a timer's name has 1 to " + Timer.NAME_BYTES_MAX + " bytes.");
            }
            int id = authority().client(client).id();
            Action cancellation = authority().withText(name.orElse(""), text -> new Action.CancelTimers(id, text));
            return authority()
                    .submit(List.of(cancellation), outcome -> results().timers(id, name.isPresent(), outcome));
        }
    }
}
