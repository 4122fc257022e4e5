package io.skep.api.status;

import io.skep.api.http.Router;
import io.skep.api.json.ActivityJson;
import io.skep.apitypes.balance.AppVerdict;
import io.skep.apitypes.balance.BalanceRoutes;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Category;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.finding.Finding.Subject;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.apitypes.finding.StatusEntry;
import io.skep.apitypes.status.AppState;
import io.skep.apitypes.status.CurrentState;
import io.skep.apitypes.status.StatusReport;
import io.skep.apitypes.status.StatusRoutes;
import io.skep.apitypes.volume.DataOperation;
import io.skep.control.data.verdict.VerdictCache;
import io.skep.control.data.verdict.Verdicts;
import io.skep.control.model.Nodes;
import io.skep.control.project.Project;
import io.skep.control.status.explain.Acknowledgements;
import io.skep.control.status.explain.AppSubjects;
import io.skep.control.status.explain.ClusterConditions;
import io.skep.control.status.explain.ClusterStatus;
import io.skep.control.status.explain.FindingSubjects;
import io.skep.control.status.explain.FloatingAddressStatus;
import io.skep.control.status.explain.ObservedApp;
import io.skep.control.status.explain.QuorumStatus;
import io.skep.control.status.explain.RecentDeployments;
import io.skep.control.status.explain.StackUpdateFindings;
import io.skep.control.status.state.AppStates;
import io.skep.manager.ClusterAccess;
import io.skep.node.ConditionReports;
import io.skep.node.SwarmNode;
import io.skep.notify.ClusterFindings;
import io.skep.operations.ClusterProvider;
import io.skep.operations.usage.AvailabilityRunner;
import io.skep.store.ClusterState;
import io.skep.store.Consensus.Member;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.AvailabilitySubject;
import io.skep.wire.Node;
import io.skep.wire.NodeConditionReport;
import io.skep.wire.Service;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * {@code /skep/status}: what needs attention, each finding with its fix. It reads only this node's memory, so it
 * responds at once without a quorum. A node that is not a manager reports on itself. Also serves
 * {@code /skep/verdicts}.
 */
public final class StatusEndpoints {
    private static final int FINDINGS_MAX = 100;
    private static final Duration MANAGER_START_TIMEOUT = Duration.ofSeconds(2);

    private final SwarmNode node;
    private final String hostname;
    private final UnaryOperator<ClusterState> authorizedView;
    private final BooleanSupplier isAdministrator;
    private final BiFunction<ClusterState, Hint, Hint> callerHints;
    private final VerdictCache verdictCache;
    private final AppStates states;

    /**
     * Creates the endpoint.
     *
     * @param node unfiltered, because hidden objects can be the cause of a finding
     * @param authorizedView filters a state for the caller
     * @param callerHints adapts a hint to the caller's permissions
     */
    public StatusEndpoints(
            SwarmNode node,
            String hostname,
            UnaryOperator<ClusterState> authorizedView,
            BooleanSupplier isAdministrator,
            BiFunction<ClusterState, Hint, Hint> callerHints,
            VerdictCache verdictCache,
            AppStates states) {
        this.states = states;
        this.node = node;
        this.hostname = hostname;
        this.authorizedView = authorizedView;
        this.isAdministrator = isAdministrator;
        this.callerHints = callerHints;
        this.verdictCache = verdictCache;
    }

    public void addTo(Router router) {
        router.add(StatusRoutes.STATUS, _ -> status());
        router.add(BalanceRoutes.VERDICTS, _ -> {
            ClusterAccess cluster = new ClusterProvider(node).cluster();
            ClusterState state = cluster.read();
            return forCaller(state, new Verdicts(state, authorizedView.apply(state), cluster.now()));
        });
    }

    private List<AppVerdict> forCaller(ClusterState state, Verdicts verdicts) {
        return verdicts.list().stream()
                .map(app -> app.withExplanation(
                        app.node(),
                        app.reason(),
                        app.hints().stream()
                                .map(hint -> callerHints.apply(state, hint))
                                .toList()))
                .toList();
    }

    private StatusReport status() throws InterruptedException {
        if (!isAdministrator.getAsBoolean()) {
            return ofCluster(new ClusterProvider(node).cluster(), false);
        }
        ClusterAccess cluster = node.awaitCluster(MANAGER_START_TIMEOUT);
        return cluster == null ? ofThisNode() : ofCluster(cluster, true);
    }

    /** Reports only what does not come from the cluster state, apart from the managers' names. */
    private StatusReport ofReplay(ClusterAccess cluster, boolean administrator) {
        ClusterState state = cluster.localState();
        ClusterState visible = authorizedView.apply(state);
        List<Member> members = cluster.members();
        QuorumStatus quorum = QuorumStatus.of(members);
        ClusterStatus status = new ClusterStatus(state, visible, members, cluster.now());
        Subject self = new Subject("node", node.status().nodeId(), hostname);
        List<Finding> findings = new ArrayList<>(status.findings());
        findings.removeIf(finding -> finding.category() != Category.QUORUM);
        findings.add(new Finding(
                FindingCode.MANAGER_CATCHING_UP,
                Severity.WARNING,
                self,
                "this manager is catching up after its start, so the state of nodes and services is not known yet",
                new Hint("once it has a leader, that takes a few seconds; then check again", "skep status")));
        if (administrator) {
            findings.addAll(ClusterFindings.conditions(self, ownConditions()));
        }
        findings.replaceAll(finding -> finding.withHints(hint -> callerHints.apply(state, hint)));
        return report(
                hostname,
                findings,
                List.of(),
                quorum(quorum, visible, status.seesAllManagers()),
                null,
                null,
                List.of(),
                List.of(),
                null,
                null);
    }

    private static StatusReport.Quorum quorum(QuorumStatus quorum, ClusterState visible, boolean withCounts) {
        Node leader = visible.nodes().get(quorum.leaderId());
        String name = leader == null || !quorum.isAvailable() ? "" : DisplayFormat.name(leader);
        return withCounts
                ? new StatusReport.Quorum(
                        quorum.isAvailable(), name, quorum.managers(), quorum.reachable(), quorum.required())
                : new StatusReport.Quorum(quorum.isAvailable(), name, null, null, null);
    }

    private StatusReport ofThisNode() {
        SwarmNode.Status status = node.status();
        Subject self = new Subject("node", status.nodeId(), hostname);
        List<Finding> findings = new ArrayList<>(ClusterFindings.conditions(self, ownConditions()));
        Hint log = new Hint("read the daemon's log", "journalctl -u skepd -p warning");
        switch (status.state()) {
            case INACTIVE ->
                findings.add(new Finding(
                        FindingCode.SWARM_INACTIVE,
                        Severity.WARNING,
                        self,
                        "this node is not part of a swarm",
                        new Hint("create one, or join one with skep swarm join", "skep swarm init")));
            case LOCKED ->
                findings.add(new Finding(
                        FindingCode.SWARM_LOCKED,
                        Severity.CRITICAL,
                        self,
                        "this manager is locked",
                        new Hint("unlock it", "skep swarm unlock")));
            case ERROR ->
                findings.add(new Finding(
                        FindingCode.SWARM_FAILED,
                        Severity.CRITICAL,
                        self,
                        "swarm mode stopped: " + status.error(),
                        log));
            case PENDING ->
                findings.add(new Finding(
                        FindingCode.SWARM_PENDING,
                        Severity.WARNING,
                        self,
                        "this node has not reached a manager yet",
                        log));
            case ACTIVE -> {}
        }
        return report(hostname, findings, List.of(), null, null, null, List.of(), List.of(), null, null);
    }

    private StatusReport ofCluster(ClusterAccess cluster, boolean administrator) {
        if (cluster.isCatchingUp()) {
            return ofReplay(cluster, administrator);
        }
        ClusterState state = cluster.localState();
        ClusterState visible = authorizedView.apply(state);
        List<Member> members = cluster.members();
        Instant now = cluster.now();
        ClusterStatus status = new ClusterStatus(state, visible, members, now);
        Verdicts verdicts = verdictCache.of(state, visible, now);
        Collection<Node> nodes = List.copyOf(visible.nodes().values());
        List<Finding> findings = findings(cluster, state, visible, status, verdicts);
        findings.replaceAll(new RecentDeployments(state, visible, now)::addTo);
        findings.replaceAll(finding -> finding.withHints(hint -> callerHints.apply(state, hint)));
        long ready = nodes.stream()
                .filter(each -> Nodes.isReady(each) && Nodes.blockingCondition(each) == null)
                .count();
        long stopped =
                visible.services().values().stream().filter(Service::getStopped).count();
        Acknowledgements acknowledgements = new Acknowledgements(state, now);
        List<Finding> acknowledged = findings.stream()
                .filter(acknowledgements::cover)
                .sorted(Finding.ORDER)
                .toList();
        findings.removeIf(acknowledgements::cover);
        Map<AvailabilitySubject, CurrentState> apps = appStates(state, visible, now);
        return report(
                self(state).name(),
                findings,
                acknowledged,
                quorum(QuorumStatus.of(members, state), visible, status.seesAllManagers()),
                new StatusReport.NodeCounts(nodes.size(), ready),
                new StatusReport.ServiceCounts(visible.services().size(), status.healthyServices(), stopped),
                new ActivityJson(visible).all(),
                forCaller(state, verdicts),
                projectCounts(apps),
                AvailabilityRunner.observes(cluster) ? appCounts(apps.values()) : null);
    }

    private Map<AvailabilitySubject, CurrentState> appStates(ClusterState state, ClusterState visible, Instant now) {
        Set<String> projects = Project.all(visible).stream().map(Project::id).collect(Collectors.toSet());
        return ObservedApp.all(state, now).values().stream()
                .filter(app -> !app.services().isEmpty()
                        && app.services().stream()
                                .map(part -> part.findings().id())
                                .allMatch(id -> projects.contains(id)
                                        || visible.services().get(id) != null))
                .collect(Collectors.toMap(ObservedApp::subject, app -> states.current(app, now)));
    }

    private static StatusReport.@Nullable AppCounts appCounts(Collection<CurrentState> apps) {
        Map<AppState, Long> counts =
                apps.stream().collect(Collectors.groupingBy(CurrentState::state, Collectors.counting()));
        return apps.isEmpty()
                ? null
                : new StatusReport.AppCounts(
                        counts.getOrDefault(AppState.ANSWERING, 0L),
                        counts.getOrDefault(AppState.UNCHECKED, 0L),
                        counts.getOrDefault(AppState.STARTING, 0L),
                        counts.getOrDefault(AppState.STOPPED, 0L),
                        counts.getOrDefault(AppState.FAILING, 0L),
                        apps.stream()
                                .filter(app -> app.recoveringSince() != null)
                                .count());
    }

    private static StatusReport.@Nullable ProjectCounts projectCounts(Map<AvailabilitySubject, CurrentState> apps) {
        StatusReport.AppCounts counts = appCounts(apps.entrySet().stream()
                .filter(app -> app.getKey().getKind().equals(AppSubjects.PROJECT))
                .map(Map.Entry::getValue)
                .toList());
        if (counts == null) {
            return null;
        }
        long healthy = counts.answering() + counts.unchecked() + counts.starting() + counts.stopped();
        return new StatusReport.ProjectCounts(healthy + counts.failing(), healthy, counts.stopped());
    }

    /** Returns all findings that the caller sees, whether they are acknowledged or not. */
    List<Finding> findings(ClusterAccess cluster, ClusterState state) {
        ClusterState visible = authorizedView.apply(state);
        Instant now = cluster.now();
        return findings(
                cluster,
                state,
                visible,
                new ClusterStatus(state, visible, cluster.members(), now),
                new Verdicts(state, visible, now));
    }

    private List<Finding> findings(
            ClusterAccess cluster, ClusterState state, ClusterState visible, ClusterStatus status, Verdicts verdicts) {
        boolean administrator = isAdministrator.getAsBoolean();
        List<Finding> findings = new ArrayList<>(status.findings());

        String selfId = node.status().nodeId();
        // Without a quorum this node's new conditions do not reach the state.
        if (administrator) {
            findings.addAll(ClusterFindings.conditions(self(state), ownConditions()));
            FloatingAddressStatus.of(state, cluster.members(), selfId, node.floatingAddress())
                    .finding()
                    .ifPresent(findings::add);
        }
        for (Node other : visible.nodes().values()) {
            if (Nodes.isReady(other) && !(administrator && other.getId().equals(selfId))) {
                findings.addAll(ClusterFindings.conditions(
                        FindingSubjects.of(other), ClusterConditions.of(visible, other).stream()));
            }
        }
        findings.addAll(ClusterFindings.ofFeatures(state, visible, administrator, cluster.now()));
        findings.addAll(verdicts.notices());
        findings.removeIf(finding -> StackUpdateFindings.explains(visible, finding));
        return findings;
    }

    private Subject self(ClusterState state) {
        String id = node.status().nodeId();
        Node own = state.nodes().get(id);
        return own == null ? new Subject("node", id, hostname) : FindingSubjects.of(own);
    }

    private Stream<NodeConditionReport> ownConditions() {
        return node.conditions().stream().map(ConditionReports::of);
    }

    private static StatusReport report(
            String node,
            List<Finding> findings,
            List<Finding> acknowledged,
            StatusReport.@Nullable Quorum quorum,
            StatusReport.@Nullable NodeCounts nodes,
            StatusReport.@Nullable ServiceCounts services,
            List<DataOperation> operations,
            List<AppVerdict> apps,
            StatusReport.@Nullable ProjectCounts projects,
            StatusReport.@Nullable AppCounts appStates) {
        List<Finding> notices = findings.stream()
                .filter(finding -> finding.severity() == Severity.NOTICE)
                .toList();
        List<Finding> problems = findings.stream()
                .filter(finding -> finding.severity() != Severity.NOTICE)
                .sorted(Finding.ORDER)
                .toList();
        boolean catchingUp = problems.stream().anyMatch(finding -> finding.code() == FindingCode.MANAGER_CATCHING_UP);
        return new StatusReport(
                problems.isEmpty(),
                node,
                catchingUp,
                first(notices),
                quorum,
                nodes,
                services,
                first(problems),
                Math.max(0, problems.size() - FINDINGS_MAX),
                operations,
                apps,
                first(acknowledged),
                projects,
                appStates);
    }

    private static List<StatusEntry> first(List<Finding> findings) {
        return findings.stream().limit(FINDINGS_MAX).map(StatusEntry::of).toList();
    }
}
