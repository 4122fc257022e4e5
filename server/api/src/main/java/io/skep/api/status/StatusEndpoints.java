package io.skep.api.status;

import io.skep.api.backend.ClusterProvider;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.json.HintJson;
import io.skep.control.explain.ClusterConditions;
import io.skep.control.explain.ClusterStatus;
import io.skep.control.explain.Explanation.Hint;
import io.skep.control.explain.FloatingAddressStatus;
import io.skep.control.explain.QuorumStatus;
import io.skep.control.explain.RecentDeployments;
import io.skep.control.explain.StackUpdateFindings;
import io.skep.control.explain.StatusFinding;
import io.skep.control.explain.StatusFinding.Category;
import io.skep.control.explain.StatusFinding.Severity;
import io.skep.control.explain.StatusFinding.Subject;
import io.skep.control.model.Nodes;
import io.skep.manager.ClusterAccess;
import io.skep.node.ConditionReports;
import io.skep.node.SwarmNode;
import io.skep.notify.ClusterFindings;
import io.skep.store.ClusterState;
import io.skep.store.Consensus.Member;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.NodeConditionReport;
import io.skep.wire.NodeStatus;
import io.skep.wire.Service;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * {@code /skep/status}: what needs attention, each finding with its fix. It reads only this node's memory, so it
 * responds at once without a quorum. A node that is not a manager reports on itself.
 */
public final class StatusEndpoints {
    private static final int FINDINGS_MAX = 100;
    private static final Duration MANAGER_START_TIMEOUT = Duration.ofSeconds(2);

    private final SwarmNode node;
    private final String hostname;
    private final UnaryOperator<ClusterState> authorizedView;
    private final BooleanSupplier isAdministrator;
    private final BiFunction<ClusterState, Hint, Hint> callerHints;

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
            BiFunction<ClusterState, Hint, Hint> callerHints) {
        this.node = node;
        this.hostname = hostname;
        this.authorizedView = authorizedView;
        this.isAdministrator = isAdministrator;
        this.callerHints = callerHints;
    }

    public void addTo(Router router) {
        router.add("GET", "/skep/status", _ -> status());
    }

    private Reply status() throws InterruptedException {
        if (!isAdministrator.getAsBoolean()) {
            return ofCluster(new ClusterProvider(node).cluster(), false);
        }
        ClusterAccess cluster = node.awaitCluster(MANAGER_START_TIMEOUT);
        return cluster == null ? ofThisNode() : ofCluster(cluster, true);
    }

    /** Reports only what does not come from the cluster state, apart from the managers' names. */
    private Reply ofReplay(ClusterAccess cluster, boolean administrator) {
        ClusterState state = cluster.localState();
        ClusterState visible = authorizedView.apply(state);
        List<Member> members = cluster.members();
        QuorumStatus quorum = QuorumStatus.of(members);
        ClusterStatus status = new ClusterStatus(state, visible, members, cluster.now());
        Subject self = new Subject("node", node.status().nodeId(), hostname);
        List<StatusFinding> findings = new ArrayList<>(status.findings());
        findings.removeIf(finding -> finding.category() != Category.QUORUM);
        findings.add(new StatusFinding(
                Severity.WARNING,
                Category.MANAGER,
                self,
                "this manager is catching up after its start, so the state of nodes and services is not known yet",
                new Hint("once it has a leader, that takes a few seconds; then check again", "skep status")));
        if (administrator) {
            findings.addAll(ClusterFindings.conditions(self, ownConditions()));
        }
        findings.replaceAll(finding -> finding.withHints(hint -> callerHints.apply(state, hint)));
        return reply(hostname, findings, out -> {
            out.flag("CatchingUp", true);
            writeQuorum(out, quorum, visible, status.seesAllManagers());
        });
    }

    private static void writeQuorum(JsonOut out, QuorumStatus quorum, ClusterState visible, boolean withCounts) {
        Node leader = visible.nodes().get(quorum.leaderId());
        out.object("Quorum", part -> {
            part.flag("Available", quorum.isAvailable());
            part.text("Leader", leader == null || !quorum.isAvailable() ? "" : DisplayFormat.name(leader));
            if (withCounts) {
                part.number("Managers", quorum.managers());
                part.number("Reachable", quorum.reachable());
                part.number("Required", quorum.required());
            }
        });
    }

    private Reply ofThisNode() {
        SwarmNode.Status status = node.status();
        Subject self = new Subject("node", status.nodeId(), hostname);
        List<StatusFinding> findings = new ArrayList<>(ClusterFindings.conditions(self, ownConditions()));
        Hint log = new Hint("read the daemon's log", "journalctl -u skepd -p warning");
        switch (status.state()) {
            case INACTIVE ->
                findings.add(new StatusFinding(
                        Severity.WARNING,
                        Category.SWARM,
                        self,
                        "this node is not part of a swarm",
                        new Hint("create one, or join one with skep swarm join", "skep swarm init")));
            case LOCKED ->
                findings.add(new StatusFinding(
                        Severity.CRITICAL,
                        Category.SWARM,
                        self,
                        "this manager is locked",
                        new Hint("unlock it", "skep swarm unlock")));
            case ERROR ->
                findings.add(new StatusFinding(
                        Severity.CRITICAL, Category.SWARM, self, "swarm mode stopped: " + status.error(), log));
            case PENDING ->
                findings.add(new StatusFinding(
                        Severity.WARNING, Category.SWARM, self, "this node has not reached a manager yet", log));
            case ACTIVE -> {}
        }
        return reply(hostname, findings, _ -> {});
    }

    private Reply ofCluster(ClusterAccess cluster, boolean administrator) {
        if (cluster.isCatchingUp()) {
            return ofReplay(cluster, administrator);
        }
        ClusterState state = cluster.localState();
        ClusterState visible = authorizedView.apply(state);
        List<Member> members = cluster.members();
        Instant now = cluster.now();
        ClusterStatus status = new ClusterStatus(state, visible, members, now);
        List<StatusFinding> findings = new ArrayList<>(status.findings());

        String selfId = node.status().nodeId();
        Node own = state.nodes().get(selfId);
        Subject self = own == null ? new Subject("node", selfId, hostname) : Subject.of(own);
        Collection<Node> nodes = List.copyOf(visible.nodes().values());
        // Without a quorum this node's new conditions do not reach the state.
        if (administrator) {
            findings.addAll(ClusterFindings.conditions(self, ownConditions()));
            FloatingAddressStatus.of(state, members, selfId, node.floatingAddress())
                    .finding()
                    .ifPresent(findings::add);
        }
        for (Node other : nodes) {
            if (isReady(other) && !(administrator && other.getId().equals(selfId))) {
                findings.addAll(
                        ClusterFindings.conditions(Subject.of(other), ClusterConditions.of(visible, other).stream()));
            }
        }
        findings.addAll(ClusterFindings.ofFeatures(state, visible, administrator, now));
        findings.removeIf(finding -> StackUpdateFindings.explains(visible, finding));
        findings.replaceAll(new RecentDeployments(state, visible, now)::addTo);
        findings.replaceAll(finding -> finding.withHints(hint -> callerHints.apply(state, hint)));
        List<StatusFinding> notices = findings.stream()
                .filter(finding -> finding.severity() == Severity.NOTICE)
                .limit(FINDINGS_MAX)
                .toList();
        findings.removeIf(finding -> finding.severity() == Severity.NOTICE);

        return reply(self.name(), findings, out -> {
            if (!notices.isEmpty()) {
                out.array("Notices", notices, StatusEndpoints::write);
            }
            writeQuorum(out, QuorumStatus.of(members, state), visible, status.seesAllManagers());
            out.object("Nodes", part -> {
                part.number("Total", nodes.size());
                part.number(
                        "Ready",
                        nodes.stream()
                                .filter(each -> isReady(each) && Nodes.blockingCondition(each) == null)
                                .count());
            });
            out.object("Services", part -> {
                part.number("Total", visible.services().size());
                part.number("Healthy", status.healthyServices());
                long stopped = visible.services().values().stream()
                        .filter(Service::getStopped)
                        .count();
                if (stopped > 0) {
                    part.number("Stopped", stopped);
                }
            });
        });
    }

    private static boolean isReady(Node node) {
        return node.getStatus().getState() == NodeStatus.State.READY;
    }

    private Stream<NodeConditionReport> ownConditions() {
        return node.conditions().stream().map(ConditionReports::of);
    }

    private static Reply reply(String node, List<StatusFinding> findings, Consumer<JsonOut> summary) {
        List<StatusFinding> first = findings.stream()
                .sorted(StatusFinding.ORDER)
                .limit(FINDINGS_MAX)
                .toList();
        return Reply.json(JsonOut.object(out -> {
            out.flag("Healthy", findings.isEmpty());
            out.text("Node", node);
            summary.accept(out);
            out.array("Findings", first, StatusEndpoints::write);
            out.number("More", findings.size() - first.size());
        }));
    }

    public static void write(JsonOut out, StatusFinding finding) {
        out.text("Severity", finding.severity().name().toLowerCase(Locale.ROOT));
        out.text("Kind", finding.category().name().toLowerCase(Locale.ROOT));
        out.text("ObjectType", finding.subject().type());
        out.text("ID", finding.subject().id());
        out.text("Name", finding.subject().name());
        out.text("Message", finding.message());
        out.texts("Details", finding.details());
        HintJson.write(out, finding.hints());
    }
}
