package io.skep.cli.protect;

import static io.skep.cli.engine.JsonFields.printable;

import io.skep.apitypes.backup.TakeoverRoutes;
import io.skep.apitypes.balance.AppVerdict;
import io.skep.apitypes.balance.BalanceRoutes;
import io.skep.apitypes.json.JsonEncoder;
import io.skep.apitypes.volume.ProtectionDetails;
import io.skep.apitypes.volume.ProtectionRequest;
import io.skep.apitypes.volume.StackDataRoutes;
import io.skep.apitypes.volume.StackProtectionRoutes;
import io.skep.apitypes.volume.UsedData;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.Confirmation;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.ResponseText;
import io.skep.cli.volume.PeriodicOptions;
import io.skep.cli.volume.StatusLines;
import io.skep.cli.volume.VolumeNames;
import io.skep.cli.volume.VolumeTasks;
import io.skep.common.label.StackLabels;
import io.skep.common.volume.MountLabels;
import io.skep.dashboard.report.CommandEvent;
import io.skep.dashboard.report.CommandPlan;
import io.skep.dashboard.report.DataLoss;
import io.skep.dashboard.report.MayLoseData;
import io.skep.http.ApiClient;
import io.skep.http.ApiStatusException;
import io.skep.http.PollLoop;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** {@code skep app protect}: shows the plan for an app's protection, applies it, and waits for the verdict. */
@Command(
        name = "protect",
        description = {
            "Keep all that a project or a stack needs on a second node: its volumes, directories, images and dependencies.",
            "Shows the plan and asks. Returns when the copies are complete and the standby has checked that it could start the app."
                    + " Data that is added later is covered too. An option that you omit keeps its last value.",
            "All data that the app writes gets one method, so that a failover brings it back as of one moment.",
            "A project's plan lists what it may get from the standby. If it later needs more, its copies stop until you repeat this command."
        },
        footer = {
            "skep app protect --all",
            "skep app protect shop",
            "skep app protect shop --every 5m --accept-loss 30m"
        },
        mixinStandardHelpOptions = true)
final class AppProtectCommand implements Callable<Integer>, MayLoseData {
    private static final Duration POLL_INTERVAL = Duration.ofMillis(500);

    /** After this long with one status, the command says what is pending. */
    private static final Duration SILENCE_MAX = Duration.ofMinutes(5);

    /** How long the nodes may take to report on a path, to agree on a lease, or to retry a pull. */
    private static final Duration REPORT_DELAY = Duration.ofSeconds(20);

    private final CommandContext terminal;

    @Mixin
    private AppTarget target = new AppTarget();

    @Mixin
    private FormatOption format = new FormatOption();

    @Option(names = "--all", description = "All projects and stacks; skep status then names an app that comes later")
    private boolean all;

    @Option(names = "--dry-run", description = "Show the plan, and change nothing")
    private boolean dryRun;

    @Option(
            names = {"-y", "--yes"},
            description = "Do not ask for confirmation")
    private boolean yes;

    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Option(names = "--method", paramLabel = "METHOD", description = "auto, sync or periodic (default: auto)")
    private @Nullable String method;

    @Mixin
    private PeriodicOptions options = new PeriodicOptions();

    @Mixin
    private StateSharingOptions sharing = new StateSharingOptions();

    @Option(
            names = "--convert",
            paramLabel = "PATH",
            description = "Replace this directory with a synchronous volume; it is then no longer live")
    private List<String> convert = new ArrayList<>();

    @Option(
            names = {"--off", "--undo"},
            description = "End the protection, and delete the copies that it has made")
    private boolean off;

    @Option(
            names = {"-d", "--detach"},
            description = "Do not wait for the copies")
    private boolean detach;

    private final AppFailures failures;

    AppProtectCommand(CommandContext terminal) {
        this.terminal = terminal;
        this.failures = new AppFailures(terminal);
    }

    @Override
    public List<DataLoss> losses() {
        return off ? List.of(DataLoss.of(DataLoss.Kind.SECOND_COPY, target.given())) : List.of();
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (off && (method != null || options.isGiven() || !convert.isEmpty())) {
            throw new ParameterException(
                    spec.commandLine(), "--off takes no method, no options of copies and no --convert");
        }
        if (all && (format.isJson() || !convert.isEmpty())) {
            throw new ParameterException(spec.commandLine(), "--all takes no --convert and no --format json");
        }
        CommandContext text = format.isJson() ? terminal.withOutputOnError() : terminal;
        List<Planned> plans = new ArrayList<>();
        for (AppKey app : all ? target.all() : List.of(target.find(terminal))) {
            attempt(app, () -> plan(text, app).ifPresent(plans::add));
        }
        List<ProtectionDetails> results =
                new ArrayList<>(plans.stream().map(Planned::plan).toList());
        sharing.plan(text, api(), results);
        if (!dryRun && !plans.isEmpty()) {
            text.out().println();
            if (!yes) {
                Confirmation.require(text, "nothing has changed");
            }
            sharing.prepare(text);
            Map<Planned, ProtectionDetails> applied = new LinkedHashMap<>();
            for (Planned planned : plans) {
                attempt(planned.app(), () -> applied.put(planned, apply(text, planned)));
            }
            sharing.apply(text, api(), applied.values());
            for (Planned planned : detach ? List.<Planned>of() : List.copyOf(applied.keySet())) {
                attempt(
                        planned.app(),
                        () -> applied.put(planned, await(text, planned.app().key(), planned.restarts())));
            }
            results = List.copyOf(applied.values());
        }
        failures.requireNone("failed for");
        if (format.isJson()) {
            terminal.printJson(JsonEncoder.object(results.getFirst()));
        } else if (plans.isEmpty()) {
            terminal.out().println(off ? "No app is protected." : "There is no app to protect.");
        }
        return 0;
    }

    /** @param directories the host paths to convert */
    private record Planned(AppKey app, ProtectionRequest request, ProtectionDetails plan, List<String> directories) {
        boolean restarts() {
            return !directories.isEmpty() || plan.data().stream().anyMatch(ProtectionDetails.Data::restarts);
        }
    }

    private void attempt(AppKey app, AppFailures.Step step) throws IOException, InterruptedException {
        if (all) {
            failures.attempt(app, step);
        } else {
            step.run();
        }
    }

    private Optional<Planned> plan(CommandContext text, AppKey app) throws IOException {
        boolean enabled =
                api().call(StackProtectionRoutes.INSPECT.at(app.key())).enabled();
        if (all && off && !enabled) {
            return Optional.empty();
        }
        String nodeId = off ? "" : app.readyNodeId(api());
        ProtectionRequest given = options.request(method);
        Function<List<String>, ProtectionRequest> approving = grants -> new ProtectionRequest(
                given.method(),
                given.every(),
                given.standby(),
                given.standbyDir(),
                given.acceptLoss(),
                // A manager that still runs 0.6.0 has another default.
                given.pause() == null && !enabled ? "unattended" : given.pause(),
                nodeId.isEmpty() ? null : new ProtectionRequest.Project(nodeId, grants, false),
                all);
        ProtectionDetails plan = send(app, approving.apply(List.of()), new ProtectionRequest.Query(true));
        List<String> directories = directories(plan);
        if (all) {
            text.out().println("\n" + printable(ProtectedApp.subject(app.key())) + ":");
        }
        text.present(new CommandPlan.Protection(plan, copiedOnce(plan), directories), ProtectionPlanText::of);
        return Optional.of(new Planned(app, approving.apply(plan.grants()), plan, directories));
    }

    private ProtectionDetails apply(CommandContext text, Planned planned) throws IOException {
        ProtectionDetails result = send(planned.app(), planned.request(), new ProtectionRequest.Query(false));
        for (String directory : planned.directories()) {
            text.out().println("Copying " + directory + " into a volume.");
            text.out().flush();
            result = api().call(StackProtectionRoutes.CONVERT
                    .at(planned.app().key())
                    .withBody(new ProtectionRequest.Conversion(directory)));
        }
        return result;
    }

    private ApiClient api() {
        return target.daemon().api();
    }

    private ProtectionDetails send(AppKey app, ProtectionRequest request, ProtectionRequest.Query query)
            throws IOException {
        return off
                ? api().call(StackProtectionRoutes.DISABLE.at(app.key()).withQuery(query))
                : api().call(StackProtectionRoutes.ENABLE
                        .at(app.key())
                        .withQuery(query)
                        .withBody(request));
    }

    /** Each service has its own record of a host path, and a path may lie in another. Both are copied once. */
    private static List<ProtectionDetails.Data> copiedOnce(ProtectionDetails plan) {
        List<ProtectionDetails.Data> data = new ArrayList<>();
        for (ProtectionDetails.Data item : plan.data().stream()
                .sorted(Comparator.comparing(ProtectionDetails.Data::source))
                .toList()) {
            if (item.hostPath().isEmpty()
                    || data.stream()
                            .noneMatch(outer -> outer.node().equals(item.node())
                                    && MountLabels.isWithin(item.hostPath(), outer.hostPath()))) {
                data.add(item);
            }
        }
        return data;
    }

    /** Returns the host paths that are still to be converted. */
    private List<String> directories(ProtectionDetails plan) throws IOException {
        Set<String> paths = new LinkedHashSet<>();
        for (String argument : convert) {
            String given = new VolumeNames(terminal, api()).source(argument);
            String source = given.startsWith("/") ? MountLabels.normalized(given) : given;
            if (api().call(StackDataRoutes.LIST.at().withQuery(new UsedData.Query(plan.stack()))).converted().stream()
                    .anyMatch(done ->
                            done.hostPath().equals(source) || done.volume().equals(source))) {
                continue;
            }
            ProtectionDetails.Data item = plan.data().stream()
                    .filter(each -> each.hostPath().equals(source))
                    .findFirst()
                    .orElseThrow(() -> new IOException(
                            "cannot convert " + argument + ": it is no directory in the plan; see \"skep app protect "
                                    + StackLabels.appName(plan.stack()) + " --dry-run\""));
            if (!item.conversionObstacle().isEmpty()) {
                throw new IOException(printable(item.conversionObstacle()));
            }
            paths.add(source);
        }
        return List.copyOf(paths);
    }

    private ProtectionDetails await(CommandContext text, String stack, boolean restarts)
            throws IOException, InterruptedException {
        PollLoop.OutageLimit outage = text.outageLimit("the protection");
        StatusLines lines = new StatusLines(text);
        ProtectionDetails last = PollLoop.every(POLL_INTERVAL)
                .until(_ -> outage.attempt(() -> api().findOrEmpty(StackProtectionRoutes.INSPECT.at(stack)))
                        .filter(state -> hasSettled(state, lines)));
        if (last.enabled() == off) {
            throw new IOException("another command has turned the protection of " + StackLabels.title(stack)
                    + (off ? " on" : " off"));
        } else if (!unfinished(last).isEmpty()) {
            throw new IOException("the protection of " + StackLabels.title(stack)
                    + (off ? " is off, but some copies remain" : " is on, but some data has no second copy yet")
                    + ":\n  " + String.join("\n  ", unfinished(last))
                    + "\nThe cluster continues by itself when it can; see skep status.");
        }
        ResponseText.printWarnings(text, undecided(last));
        if (restarts) {
            VolumeTasks.await(
                    text,
                    target.daemon(),
                    last.data().stream().map(ProtectionDetails.Data::name).toList());
        }
        if (off) {
            text.out().println(ProtectedApp.subject(stack) + " is not protected.");
        } else {
            printVerdict(text, last, outage);
        }
        return last;
    }

    private static boolean hasSettled(ProtectionDetails state, StatusLines lines) {
        if (state.data().stream().anyMatch(item -> !item.ready() && !item.stalled())) {
            return lines.show(unfinished(state)).compareTo(SILENCE_MAX) > 0;
        }
        List<String> undecided = undecided(state);
        return undecided.isEmpty()
                || !unfinished(state).isEmpty()
                || lines.show(undecided).compareTo(REPORT_DELAY) > 0;
    }

    private static List<String> undecided(ProtectionDetails state) {
        return Stream.concat(
                        state.uncopied().stream()
                                .filter(ProtectionDetails.Uncopied::pending)
                                .map(mount -> mount.source() + ": " + mount.reason()),
                        state.data().stream()
                                .filter(item -> state.enabled() && item.awaitsLease())
                                .map(item -> "waiting for " + item.node() + " to reach " + item.standby()
                                        + " on UDP port 7800, which a failover needs"))
                .distinct()
                .toList();
    }

    private static List<String> unfinished(ProtectionDetails state) {
        return state.data().stream()
                .filter(item -> !item.ready())
                .map(item -> printable(item.source() + ": " + item.message()))
                .distinct()
                .toList();
    }

    private void printVerdict(CommandContext text, ProtectionDetails state, PollLoop.OutageLimit outage)
            throws IOException, InterruptedException {
        StatusLines lines = new StatusLines(text);
        List<AppVerdict> verdicts = PollLoop.every(POLL_INTERVAL)
                .until(_ -> outage.attempt(() -> api().call(BalanceRoutes.VERDICTS.at()))
                        .map(all -> all.stream()
                                .filter(each -> (each.stack() || StackLabels.isProject(each.app()))
                                        && each.app().equals(state.stack()))
                                .toList())
                        .filter(own -> own.stream().allMatch(verdict -> isFinal(verdict, state, lines))));
        syncSharedState(state);
        text.out().println("The protection of " + StackLabels.title(state.stack()) + " is on.");
        for (AppVerdict verdict : verdicts) {
            text.report(new CommandEvent.Verdict(verdict));
            text.out()
                    .println("If a node is lost: " + verdict.describe()
                            + (survives(verdict) ? " (" + printable(verdict.reason()) + ")." : "."));
            if (!survives(verdict)) {
                text.out().flush();
                text.err().println("WARNING: " + printable(verdict.reason()) + "; see: skep node preview-loss");
            }
        }
    }

    /** A worker takes over with its copy of the cluster state, so the verdict holds only once that knows the copies. */
    private void syncSharedState(ProtectionDetails state) throws IOException {
        try {
            if (state.needsQuorumNode()) {
                var _ = api().call(TakeoverRoutes.SYNC.at());
            }
        } catch (ApiStatusException e) {
            throw new IOException(
                    "the protection of " + StackLabels.title(state.stack()) + " is on, but " + e.getMessage(), e);
        }
    }

    private static boolean survives(AppVerdict verdict) {
        return verdict.verdict() == AppVerdict.Kind.SURVIVES || verdict.verdict() == AppVerdict.Kind.SURVIVES_WITH_LOSS;
    }

    private static boolean isFinal(AppVerdict verdict, ProtectionDetails state, StatusLines lines) {
        return survives(verdict)
                || !state.obstacles().isEmpty()
                || (state.needsQuorumNode() && verdict.verdict() == AppVerdict.Kind.WAITS)
                || lines.show(List.of("checking that the app would return"))
                                .compareTo(
                                        verdict.verdict() == AppVerdict.Kind.UNCONFIRMED ? SILENCE_MAX : REPORT_DELAY)
                        > 0;
    }
}
