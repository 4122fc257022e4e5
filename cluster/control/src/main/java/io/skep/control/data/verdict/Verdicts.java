package io.skep.control.data.verdict;

import io.skep.apitypes.balance.AppVerdict;
import io.skep.apitypes.balance.AppVerdict.Kind;
import io.skep.apitypes.balance.LossForecast;
import io.skep.apitypes.balance.LossForecast.AppOutcome;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.common.text.ShellWords;
import io.skep.control.data.mount.ProtectedProjects;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.BoundPorts;
import io.skep.control.model.Nodes;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.HostOptions;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Gives each app its verdict: the worst of its previews. A pure function of the state.
 *
 * <p>Only an app whose data all has a second copy needs previews, and all apps share one for each node.
 */
public final class Verdicts {
    private static final int NOTICES_MAX = 100;
    private static final Comparator<LossForecast.App> WORST_FIRST = Comparator.comparing(
                    Verdicts::kind, Comparator.reverseOrder())
            .thenComparing(LossForecast.App::outcome)
            .thenComparing(LossForecast.App::reachable);

    private final ClusterState state;
    private final Instant now;
    private final ProtectionAdvice advice;
    private final List<String> managerIds;
    private final Map<String, LossPreview> previews = new HashMap<>();
    private final List<AppVerdict> verdicts = new ArrayList<>();
    private final List<Finding> notices = new ArrayList<>();

    /** Judges the apps of which {@code visible}, the caller's view of the state, has all services. */
    public Verdicts(ClusterState state, ClusterState visible, Instant now) {
        this(state, visible, now, new HashMap<>());
    }

    /** @param judged the unfiltered verdicts that are known for this state; new ones are added */
    Verdicts(ClusterState state, ClusterState visible, Instant now, Map<Finding.Subject, AppVerdict> judged) {
        this.state = state;
        this.now = now;
        this.advice = new ProtectionAdvice(state);
        this.managerIds = state.nodes().values().stream()
                .filter(node -> node.getRole() == NodeRole.MANAGER && Nodes.isReady(state, node.getId()))
                .map(Node::getId)
                .toList();
        // A reason may name any node, and another app's service.
        boolean seesAll = visible.nodes().size() == state.nodes().size()
                && visible.services().size() == state.services().size();
        for (ClusterApp app : state.cluster() == null ? List.<ClusterApp>of() : ClusterApp.all(state)) {
            if (seesAll
                    || app.services().stream()
                            .allMatch(service -> visible.services().get(service.getId()) != null)) {
                AppVerdict whole = judged.computeIfAbsent(app.subject(), _ -> judge(app));
                AppVerdict verdict = seesAll
                        ? whole
                        : whole.withExplanation("", "", List.of(new Hint("ask an administrator for the details", "")));
                verdicts.add(verdict);
                addNotice(app.subject(), verdict);
            }
        }
        for (VolumeRecord recipe : ProtectedProjects.recipes(state)) {
            Node node = state.nodes().get(recipe.getNodeId());
            if (seesAll
                    && Nodes.isReady(node)
                    && node != null
                    && visible.volumes().get(recipe.getName()) != null
                    && ProtectedProjects.isOn(state, recipe)) {
                Finding.Subject subject = ProtectionFindings.subject(state, recipe);
                AppVerdict verdict = judged.computeIfAbsent(subject, _ -> judge(recipe, node));
                verdicts.add(verdict);
                addNotice(subject, verdict);
            }
        }
    }

    public static List<AppVerdict> of(ClusterState state, Instant now) {
        return new Verdicts(state, state, now).list();
    }

    /** Returns the verdicts, by the apps' names. */
    public List<AppVerdict> list() {
        return List.copyOf(verdicts);
    }

    /** Returns the notices of {@code skep status} for the apps that are not known to survive. None is notified. */
    public List<Finding> notices() {
        return List.copyOf(notices);
    }

    private void addNotice(Finding.Subject subject, AppVerdict verdict) {
        FindingCode code = switch (verdict.verdict()) {
            case ONE_COPY, BACKUP_ONLY -> FindingCode.APP_UNPROTECTED;
            case WAITS, UNCONFIRMED -> FindingCode.APP_WOULD_WAIT;
            case SURVIVES, SURVIVES_WITH_LOSS, NO_DATA, UNKNOWN -> null;
        };
        // On a single node, a backup is all that the owner can do.
        boolean settled = verdict.verdict() == Kind.BACKUP_ONLY && state.nodes().size() == 1;
        if (code != null && !settled && notices.size() < NOTICES_MAX) {
            String message = verdict.describe() + (verdict.reason().isEmpty() ? "" : ": " + verdict.reason());
            notices.add(new Finding(code, Finding.Severity.NOTICE, subject, message, List.of(), verdict.hints()));
        }
    }

    private AppVerdict judge(ClusterApp app) {
        List<SingleCopy> single = app.services().stream()
                .flatMap(service -> SingleCopy.of(state, service).stream())
                .sorted(Comparator.comparing(SingleCopy::isBackedUp).thenComparing(SingleCopy::isCopyWanted))
                .toList();
        if (!single.isEmpty()) {
            return unprotected(app, single);
        }
        return app.wantsStandby(state) || app.volumes(state).anyMatch(SingleCopy::hasSecond)
                ? worstLoss(app)
                : failing(app, Kind.NO_DATA, "", "it keeps no data on a node", List.of());
    }

    /** A project depends on no node but its own. */
    private AppVerdict judge(VolumeRecord recipe, Node node) {
        Loss loss = new Loss(DisplayFormat.name(node), preview(node).of(recipe));
        if (kind(loss.effect()) != Kind.WAITS) {
            return surviving(recipe.getStack(), false, loss, List.of(loss));
        }
        return new AppVerdict(
                recipe.getStack(),
                false,
                PeriodicCopies.hasCopy(recipe) ? Kind.WAITS : Kind.ONE_COPY,
                false,
                0,
                null,
                loss.node(),
                "without " + loss.node() + ", " + loss.effect().reason(),
                hints(loss));
    }

    private LossPreview preview(Node node) {
        return previews.computeIfAbsent(node.getId(), _ -> new LossPreview(state, node, advice, now));
    }

    private AppVerdict unprotected(ClusterApp app, List<SingleCopy> single) {
        SingleCopy first = single.getFirst();
        VolumeRecord volume = first.volume();
        long more = single.stream().map(SingleCopy::title).distinct().count() - 1;
        String node = first.nodeId().isEmpty()
                ? ""
                : volume == null ? Nodes.name(state, first.nodeId()) : VolumeRecords.ownerName(state, volume);
        String why = volume == null
                ? ""
                : first.isCopyWanted()
                        ? SingleCopy.status(state, volume)
                        : volume.getProtection().getReason();
        String reason = first.title() + (more == 0 ? " is" : " and " + more + " more are") + " on only one node"
                + (why.isEmpty() ? "" : " (" + why + ")");
        return failing(app, first.isBackedUp() ? Kind.BACKUP_ONLY : Kind.ONE_COPY, node, reason, advice.hints(first));
    }

    private static AppVerdict failing(ClusterApp app, Kind kind, String node, String reason, List<Hint> hints) {
        return new AppVerdict(app.name(), app.isStack(), kind, false, 0, null, node, reason, hints);
    }

    private record Loss(String node, LossForecast.App effect) {}

    private AppVerdict worstLoss(ClusterApp app) {
        List<Loss> losses = new ArrayList<>();
        for (Node node : involvedNodes(app)) {
            LossForecast.App effect = preview(node).of(app);
            if (effect != null) {
                losses.add(new Loss(DisplayFormat.name(node), effect));
            }
        }
        Loss worst = losses.stream()
                .min(Comparator.comparing(Loss::effect, WORST_FIRST).thenComparing(Loss::node))
                .orElse(null);
        if (worst != null && kind(worst.effect()).compareTo(Kind.UNCONFIRMED) >= 0) {
            return failing(
                    app,
                    kind(worst.effect()),
                    worst.node(),
                    "without " + worst.node() + ", " + worst.effect().reason(),
                    hints(worst));
        }
        String unplaced = unplaced(app);
        if (worst == null || unplaced != null) {
            return failing(
                    app,
                    Kind.UNCONFIRMED,
                    "",
                    unplaced == null ? "it has no task" : "service " + unplaced + " has no task on any node now",
                    List.of());
        }
        return surviving(app.name(), app.isStack(), worst, losses);
    }

    /** A preview says nothing about a task that waits for a node already. */
    private @Nullable String unplaced(ClusterApp app) {
        return app.withDependencies(state).stream()
                .filter(service -> !TaskStates.isJob(service)
                        && ClusterApp.placedTasks(state, service).isEmpty()
                        && state.tasksOfService(service.getId()).stream()
                                .anyMatch(task -> TaskStates.isDesired(task) && !TaskStates.isTerminal(task)))
                .map(DisplayFormat::serviceName)
                .findFirst()
                .orElse(null);
    }

    private AppVerdict surviving(String app, boolean isStack, Loss worst, List<Loss> losses) {
        LossForecast.App effect = worst.effect();
        List<Instant> times = losses.stream()
                .flatMap(loss -> Stream.ofNullable(loss.effect().losesWritesSince()))
                .sorted()
                .toList();
        Instant asOf = times.isEmpty() ? null : times.getFirst();
        boolean reachable = losses.stream().allMatch(loss -> loss.effect().reachable());
        String reason = "without " + worst.node() + ", it "
                + (effect.nodes().isEmpty() ? "stays up" : "returns on " + String.join(", ", effect.nodes()))
                + (effect.command().isEmpty() ? "" : " after \"" + effect.command() + "\"")
                + (times.size() > 1 ? "; its data on other nodes does not go back to the same time" : "")
                + (reachable ? "" : "; its clients may need another node's address")
                + (effect.command().equals(Survivors.COMMAND) ? StandbyRepository.caveat(state, effect.nodes()) : "");
        return new AppVerdict(
                app,
                isStack,
                kind(effect),
                effect.outcome() != AppOutcome.RETURNS_AFTER_COMMAND,
                asOf == null
                        ? 0
                        : Math.max(0, Math.ceilDiv(Duration.between(asOf, now).toMillis(), 1000)),
                asOf,
                worst.node(),
                reason,
                List.of());
    }

    private static List<Hint> hints(Loss loss) {
        Hint preview =
                new Hint("see the effect on each service", "skep node preview-loss " + ShellWords.quote(loss.node()));
        String fix = loss.effect().fix();
        Hint change = fix.startsWith("skep ")
                ? new Hint("keep a copy on another node", fix)
                : new Hint("to change that: " + fix, "");
        return fix.isEmpty() ? List.of(preview) : List.of(change, preview);
    }

    /** Managers count because of the floating address. */
    private List<Node> involvedNodes(ClusterApp app) {
        Set<String> ids = new HashSet<>(managerIds);
        for (Service service : app.withDependencies(state)) {
            List<String> hosts = ClusterApp.placedTasks(state, service).stream()
                    .map(Task::getNodeId)
                    .distinct()
                    .toList();
            long serving = state.tasksOfService(service.getId()).stream()
                    .filter(TaskStates::isServing)
                    .map(Task::getNodeId)
                    .distinct()
                    .count();
            // It stays up without any one of them.
            ids.addAll(serving > 1 ? hosts.subList(0, 1) : hosts);
            for (VolumeRecord volume : ClusterApp.volumes(state, service)) {
                ids.add(volume.getNodeId());
                ids.add(PeriodicCopies.standbyId(volume));
            }
            for (HostOptions.BoundPort port : BoundPorts.of(service.getSpec().getTask())) {
                state.nodes().values().stream()
                        .filter(node ->
                                node.getDescription().getHostAddressesList().contains(port.getAddress()))
                        .forEach(node -> ids.add(node.getId()));
            }
        }
        return ids.stream()
                .flatMap(id -> Stream.ofNullable(state.nodes().get(id)))
                .toList();
    }

    private static Kind kind(LossForecast.App effect) {
        if (LossPreview.fails(effect.outcome())) {
            return Kind.WAITS;
        } else if (!effect.confirmed()) {
            return Kind.UNCONFIRMED;
        }
        return effect.losesWritesSince() == null ? Kind.SURVIVES : Kind.SURVIVES_WITH_LOSS;
    }
}
