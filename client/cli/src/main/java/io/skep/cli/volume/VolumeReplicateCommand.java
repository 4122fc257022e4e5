package io.skep.cli.volume;

import static io.skep.cli.engine.JsonFields.printable;

import io.skep.apitypes.volume.PeriodicDetails;
import io.skep.apitypes.volume.ReplicationDetails;
import io.skep.apitypes.volume.VolumeDetails;
import io.skep.apitypes.volume.VolumeReplicationRoutes;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.label.StackLabels;
import io.skep.dashboard.report.CommandEvent.Step;
import io.skep.dashboard.report.DataLoss;
import io.skep.dashboard.report.MayLoseData;
import io.skep.http.PollLoop;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code skep volume replicate}: converts pinned volumes to replicated ones or back, and shows the progress. */
@Command(
        name = "replicate",
        description = {
            "Keep a synchronous copy of pinned volumes on a second node, which takes over if theirs is lost.",
            "The data is copied while the tasks run, and they stop only for the last changes. The command returns when"
                    + " the standby is in sync. The work continues if it is interrupted; repeat it to follow again.",
            "Periodic copies also work without DRBD, and for host paths. To cover a whole app, use skep app protect."
        },
        footer = "skep volume replicate orders_data",
        mixinStandardHelpOptions = true)
final class VolumeReplicateCommand implements Callable<Integer>, MayLoseData {
    private static final Duration POLL_INTERVAL = Duration.ofMillis(500);

    private final CommandContext terminal;

    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(paramLabel = "NAME", arity = "0..*", description = "Volume names")
    private List<String> names = new ArrayList<>();

    @Option(
            names = "--stack",
            paramLabel = "STACK",
            description = "All of the stack's volumes, with --now, --accept-empty, --forget-kept or --undo")
    private String stack = "";

    @Option(names = "--undo", description = "Make them pinned volumes again, and delete the replicas")
    private boolean undo;

    @Option(
            names = "--method",
            paramLabel = "METHOD",
            description = "sync or periodic (default: sync, unless an option of periodic copies is given)")
    private @Nullable String method;

    @Mixin
    private PeriodicOptions periodic = new PeriodicOptions();

    @Option(names = "--now", description = "Refresh their periodic copies now")
    private boolean now;

    @Option(names = "--accept-empty", description = "Like --now, but keep no old data of files that you have deleted")
    private boolean acceptEmpty;

    @Option(names = "--forget-kept", description = "Stop reporting the files that a failover has kept; deletes none")
    private boolean forgetKept;

    @Option(
            names = {"-d", "--detach"},
            description = "Start the conversion and exit")
    private boolean detach;

    VolumeReplicateCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public List<DataLoss> losses() {
        return undo || acceptEmpty
                ? List.of(DataLoss.of(DataLoss.Kind.SECOND_COPY, names.isEmpty() ? List.of(stack) : names))
                : List.of();
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (names.isEmpty() == stack.isEmpty()) {
            throw new ParameterException(spec.commandLine(), "specify either volume names, or --stack STACK");
        }
        if (Stream.of(undo, now || acceptEmpty, forgetKept, method != null || periodic.isGiven())
                        .filter(given -> given)
                        .count()
                > 1) {
            throw new ParameterException(
                    spec.commandLine(),
                    "specify only one of --undo, --now or --accept-empty, --forget-kept, and a method with its options");
        } else if (method != null && !method.matches("sync|periodic")) {
            throw new ParameterException(
                    spec.commandLine(), "invalid --method \"" + method + "\": expected sync or periodic");
        } else if (!stack.isEmpty() && !undo && !needsCopies()) {
            throw new ParameterException(
                    spec.commandLine(),
                    "--stack only acts on copies that exist; to give a stack its copies, use: "
                            + StackLabels.command("protect --method " + (isPeriodic() ? "periodic" : "sync"), stack));
        }
        List<String> volumes =
                names.isEmpty() ? volumesOfStack() : new VolumeNames(terminal, daemon.api()).expand(names);
        if (now || acceptEmpty) {
            copyNow(volumes);
            return CommandLine.ExitCode.OK;
        }
        var change = undo
                ? VolumeReplicationRoutes.DISABLE
                : forgetKept ? VolumeReplicationRoutes.FORGET_KEPT : VolumeReplicationRoutes.ENABLE;
        for (String name : volumes) {
            var _ = isPeriodic()
                    ? daemon.api()
                            .call(VolumeReplicationRoutes.ENABLE_PERIODIC
                                    .at(name)
                                    .withBody(periodic.request(method)))
                    : daemon.api().call(change.at(name));
        }
        if (detach || forgetKept) {
            return CommandLine.ExitCode.OK;
        }
        List<String> failures = new ArrayList<>();
        Map<String, ReplicationDetails> results = new LinkedHashMap<>();
        for (String name : volumes) {
            results.put(name, follow(name));
        }
        for (String name : volumes) {
            // What keeps one volume from failing over may have been another one's sync.
            ReplicationDetails result = volumes.size() == 1 ? Objects.requireNonNull(results.get(name)) : inspect(name);
            if (isDone(result)) {
                print(name, result);
            } else {
                failures.add("volume " + name + (undo ? " is still replicated: " : " has no second copy: ")
                        + printable(result.message()));
            }
        }
        if (!failures.isEmpty()) {
            throw new IOException(String.join("\n", failures) + "\nThe cluster keeps trying; see skep status.");
        }
        VolumeTasks.await(terminal, daemon, volumes);
        return CommandLine.ExitCode.OK;
    }

    private boolean isPeriodic() {
        return periodic.isGiven() || "periodic".equals(method);
    }

    /** One pass serves all volumes that are copied together. */
    private void copyNow(List<String> volumes) throws IOException, InterruptedException {
        Map<String, ReplicationDetails> before = new LinkedHashMap<>();
        for (String name : volumes) {
            before.put(name, inspect(name));
        }
        for (Map.Entry<String, ReplicationDetails> volume : before.entrySet()) {
            String name = volume.getKey();
            PeriodicDetails then = volume.getValue().periodic();
            PeriodicDetails present = inspect(name).periodic();
            if (then == null || present == null || present.completePass() <= then.passes()) {
                var _ = daemon.api()
                        .call(VolumeReplicationRoutes.COPY_NOW
                                .at(name)
                                .withBody(new PeriodicDetails.PassRequest(acceptEmpty)));
            }
            if (!detach) {
                print(name, new PeriodicProgress(terminal, daemon::api).awaitPass(name, volume.getValue()));
            }
        }
    }

    private boolean needsCopies() {
        return now || acceptEmpty || forgetKept;
    }

    private boolean appliesTo(VolumeDetails volume) {
        ReplicationDetails replication = volume.replication();
        // A synchronous volume may have a home or kept files, but gets no pass.
        boolean hasCopies = replication != null
                && replication.periodic() != null
                && (forgetKept || replication.method() != ReplicationDetails.Method.SYNC);
        return needsCopies() ? hasCopies : volume.hostPath().isEmpty() || hasCopies;
    }

    private ReplicationDetails inspect(String name) throws IOException {
        return daemon.api().call(VolumeReplicationRoutes.INSPECT.at(name));
    }

    private List<String> volumesOfStack() throws IOException {
        List<String> services = daemon.api().list("/services").stream()
                .filter(service ->
                        service.text("Spec", "Labels", StackLabels.NAMESPACE).equals(stack))
                .map(service -> service.text("Spec", "Name"))
                .toList();
        List<String> found = daemon.api().call(VolumeRoutes.LIST.at()).volumes().stream()
                .filter(volume -> volume.kind() == VolumeDetails.Kind.PINNED
                        && appliesTo(volume)
                        && volume.services().stream().anyMatch(services::contains))
                .map(VolumeDetails::name)
                .toList();
        if (found.isEmpty()) {
            throw new IOException("stack " + stack + " mounts no "
                    + (needsCopies() ? "periodically copied data" : "pinned volume")
                    + "; see \"skep volume ls\"");
        }
        return found;
    }

    private boolean isDone(ReplicationDetails state) {
        return undo
                ? state.state() == ReplicationDetails.State.OFF
                : state.state() == ReplicationDetails.State.IN_SYNC
                        || state.primary().isEmpty();
    }

    /** Prints each new status, and returns the last one. */
    private ReplicationDetails follow(String name) throws IOException, InterruptedException {
        PollLoop.OutageLimit outage = terminal.outageLimit("the conversion");
        Set<String> printed = new HashSet<>();
        return PollLoop.every(POLL_INTERVAL)
                .until(_ -> outage.attempt(() -> inspect(name)).filter(state -> {
                    boolean withoutStandby = !undo
                            && state.state() == ReplicationDetails.State.ALONE
                            && state.standbyId().isEmpty();
                    if (isDone(state) || !state.error().isEmpty() || withoutStandby || state.wanted() == undo) {
                        return true;
                    }
                    String message = printable(state.message());
                    if (printed.add(message)) {
                        terminal.report(Step.status(List.of(name + ": " + message)));
                        terminal.out().println(name + ": " + message);
                    }
                    return false;
                }));
    }

    private void print(String name, ReplicationDetails state) {
        if (undo) {
            terminal.out().println("Volume " + name + " is not replicated.");
        } else if (state.primary().isEmpty()) {
            terminal.out().println("Volume " + name + " has no data yet, and is replicated from its first task on.");
        } else if (state.method() == ReplicationDetails.Method.PERIODIC) {
            terminal.out().println("Volume " + name + ": " + printable(state.message()) + ".");
        } else {
            terminal.out()
                    .println("Volume " + name + " is replicated from " + printable(state.primary()) + " to "
                            + printable(state.standby()) + ".");
        }
        if (!state.obstacle().isEmpty()) {
            terminal.warn("it would not fail over by itself: " + printable(state.obstacle()));
        }
    }
}
