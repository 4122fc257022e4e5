package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.finding.Finding.Subject;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.apitypes.finding.RejectionGroup;
import io.skep.apitypes.status.Explanation;
import io.skep.common.NodeCondition;
import io.skep.common.text.HumanDuration;
import io.skep.common.text.ShellWords;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.model.Nodes;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Consensus.Member;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.JobRun;
import io.skep.wire.Node;
import io.skep.wire.NodeConditionReport;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.UpdateStatus.UpdateState;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds what needs attention in one manager's state: the quorum, nodes, services and the swarm's certificates. Backs
 * {@code skep status}. Only the first {@value #EXPLAINED_MAX} unhealthy services and nodes are explained, because an
 * explanation costs a pass over all nodes.
 */
public final class ClusterStatus {
    private static final int EXPLAINED_MAX = 100;
    private static final int DETAILS_MAX = 5;
    private static final Set<String> CRITICAL_CONDITIONS = Set.of(
            NodeCondition.Type.REPLACED.id(),
            NodeCondition.Type.DISK_FULL.id(),
            NodeCondition.Type.LAN_DNS.id(),
            NodeCondition.Type.MANAGER_FAILED.id());

    private final ClusterState state;
    private final ClusterState visible;
    private final List<Member> members;
    private final Instant now;
    private final List<Finding> findings = new ArrayList<>();
    private final int healthyServices;
    private @Nullable Explainer explainer;

    /** Inspects a state. Only the objects of {@code visible}, the caller's view of it, are reported or named. */
    public ClusterStatus(ClusterState state, ClusterState visible, List<Member> members, Instant now) {
        this.state = state;
        this.visible = visible;
        this.members = members;
        this.now = now;
        findings.addAll(RehearsalFindings.of(state, visible));
        addQuorum();
        addNodes();
        this.healthyServices = addServices();
        addCertificates();
    }

    /** Returns the findings, without node conditions, in no particular order. */
    public List<Finding> findings() {
        return List.copyOf(findings);
    }

    public int healthyServices() {
        return healthyServices;
    }

    /** Returns whether the caller may know the number of managers. */
    public boolean seesAllManagers() {
        return visible == state
                || members.stream().allMatch(member -> visible.nodes().get(member.nodeId()) != null);
    }

    public static Finding finding(Subject node, NodeConditionReport condition) {
        return new Finding(
                        FindingCode.ofCondition(condition.getType()),
                        CRITICAL_CONDITIONS.contains(condition.getType())
                                        || NodeCondition.isBlocking(condition.getType())
                                ? Severity.CRITICAL
                                : Severity.WARNING,
                        node,
                        condition.getMessage(),
                        List.of(),
                        Hint.ofFix(condition.getFix()))
                .withKey(condition.getType() + " " + condition.getSubject());
    }

    private Explainer explainer() {
        if (explainer == null) {
            explainer = new Explainer(state, visible, now);
        }
        return explainer;
    }

    private void addQuorum() {
        QuorumStatus quorum = QuorumStatus.of(members);
        if (quorum.isAvailable()) {
            return;
        }
        List<String> details = new ArrayList<>();
        if (seesAllManagers()) {
            details.add(quorum.reachable() + " of " + quorum.managers() + " managers reachable, " + quorum.required()
                    + " required");
            members.stream()
                    .filter(member -> !member.reachable())
                    .forEach(member -> details.add(nameOf(member) + " is unreachable at " + member.address()));
        }
        details.add("no task is started or replaced; other findings are from the last known state");
        List<Hint> hints = new ArrayList<>(List.of(
                new Hint("start and unlock the other managers, and check that they reach each other on port 2377", ""),
                new Hint(
                        "only if half or more of them are lost for good, run this on one survivor",
                        "skep swarm init --force-new-cluster")));
        if (visible.volumes().values().stream().anyMatch(PeriodicCopies::hasCopy)) {
            hints.add(
                    1,
                    new Hint("if they are switched off, take over here with the copies of their data", "skep recover"));
        }
        findings.add(new Finding(
                FindingCode.QUORUM_LOST,
                Severity.CRITICAL,
                Subject.CLUSTER,
                "no quorum: this manager has no leader",
                details,
                hints));
    }

    private String nameOf(Member member) {
        Node node = visible.nodes().get(member.nodeId());
        return node == null ? member.nodeId() : DisplayFormat.name(node);
    }

    private void addNodes() {
        int explained = 0;
        QuorumStatus quorum = QuorumStatus.of(members);
        for (Node node : visible.nodes().values()) {
            Member member = members.stream()
                    .filter(each -> each.nodeId().equals(node.getId()))
                    .findFirst()
                    .orElse(null);
            if (!Nodes.isReady(node)) {
                // A drained worker is off for maintenance.
                if (member != null || node.getSpec().getAvailability() != Availability.DRAIN) {
                    addUnavailable(node, member != null, explained++ < EXPLAINED_MAX);
                }
            } else if (member != null && !member.reachable() && quorum.isAvailable()) {
                findings.add(new Finding(
                        FindingCode.MANAGER_UNREACHABLE,
                        Severity.WARNING,
                        FindingSubjects.of(node),
                        "the leader cannot reach this manager at " + member.address(),
                        tolerance(),
                        List.of(new Hint("on that node, check the daemon and its firewall", "skep doctor"))));
            }
        }
    }

    private List<String> tolerance() {
        QuorumStatus quorum = QuorumStatus.of(members, state);
        return quorum.isAvailable() && quorum.reachable() == quorum.required() && seesAllManagers()
                ? List.of("the cluster loses its quorum if one more manager fails")
                : List.of();
    }

    private void addUnavailable(Node node, boolean manager, boolean explain) {
        String name = DisplayFormat.name(node);
        List<String> details = new ArrayList<>(manager ? tolerance() : List.of());
        List<Hint> hints = new ArrayList<>();
        for (Explanation.Entry finding :
                explain ? explainer().explain(node).findings() : List.<Explanation.Entry>of()) {
            // The other findings are about the node's former tasks and its last conditions.
            if (!finding.hints().isEmpty() && !finding.subjects().contains("node " + name)) {
                if (!finding.subjects().equals(List.of(name))) {
                    details.add(String.join(", ", finding.subjects()) + ": " + finding.text());
                }
                hints.addAll(finding.hints());
            }
        }
        if (Nodes.isDown(node)) {
            boolean hasNamesake = state.nodes().values().stream()
                    .anyMatch(other -> !other.getId().equals(node.getId())
                            && DisplayFormat.name(other).equals(name));
            String quoted = ShellWords.quote(hasNamesake ? node.getId() : name);
            hints.add(Hint.unsafe(
                    "if it is gone for good, remove it",
                    (manager ? "skep node demote " + quoted + "\n" : "") + "skep node rm " + quoted));
        }
        findings.add(new Finding(
                manager ? FindingCode.MANAGER_UNAVAILABLE : FindingCode.NODE_UNAVAILABLE,
                Severity.WARNING,
                FindingSubjects.of(node),
                PlacementExplainer.unavailable(node),
                details.stream().limit(DETAILS_MAX).toList(),
                hints.stream().distinct().limit(DETAILS_MAX).toList()));
    }

    /** Returns the number of healthy services. */
    private int addServices() {
        int healthy = 0;
        int paused = 0;
        List<Map.Entry<Service, ServiceHealth>> unhealthy = new ArrayList<>();
        for (Service shown : visible.services().values()) {
            // The caller's filtered copy may lack the fields in which the spec versions differ.
            Service service = state.services().get(shown.getId());
            if (service == null) {
                continue;
            }
            ServiceHealth health = ServiceHealth.of(state, service, now);
            if (health.state() == ServiceHealth.State.HEALTHY) {
                healthy++;
                ProbeFindings.notice(state, service).ifPresent(findings::add);
            } else if (health.plannedStop() != null) {
                findings.add(new Finding(
                                FindingCode.SERVICE_INTERRUPTED,
                                Severity.NOTICE,
                                FindingSubjects.of(service),
                                health.running() + "/" + health.desired() + " tasks running, because "
                                        + health.plannedStop(),
                                why(service))
                        .silent());
            } else if (!health.starting()) {
                unhealthy.add(Map.entry(service, health));
            }
            if (service.getStopped()
                    && state.tasksOfService(service.getId()).stream().anyMatch(TaskStates::isStoppedByUser)) {
                Finding stop = TaskExplainer.stoppedByUser(service, FindingCode.SERVICE_STOPPED);
                findings.add(new Finding(
                                stop.code(),
                                Severity.NOTICE,
                                FindingSubjects.of(service),
                                stop.message(),
                                List.of(),
                                stop.hints())
                        .silent());
            }
            Finding apart = NearFindings.apart(visible, service);
            if (apart != null) {
                findings.add(new Finding(
                                apart.code(),
                                Severity.WARNING,
                                FindingSubjects.of(service),
                                apart.message(),
                                List.of(),
                                apart.hints())
                        .withKey("near"));
            }
            UpdateState update = service.getUpdateStatus().getState();
            if (update == UpdateState.PAUSED || update == UpdateState.ROLLBACK_PAUSED) {
                addPaused(service, paused++ < EXPLAINED_MAX);
            }
        }
        unhealthy.sort(Comparator.comparing((Map.Entry<Service, ServiceHealth> entry) -> severity(entry.getValue()))
                .thenComparing(entry -> DisplayFormat.serviceName(entry.getKey())));
        for (int i = 0; i < unhealthy.size(); i++) {
            addUnhealthy(unhealthy.get(i).getKey(), unhealthy.get(i).getValue(), i < EXPLAINED_MAX);
        }
        return healthy;
    }

    private static Severity severity(ServiceHealth health) {
        return health.state() == ServiceHealth.State.DOWN ? Severity.CRITICAL : Severity.WARNING;
    }

    private void addPaused(Service service, boolean explain) {
        String message = service.getUpdateStatus().getMessage();
        List<Hint> hints = explain
                ? explainer().explain(service).findings().stream()
                        .filter(finding -> finding.code() == FindingCode.UPDATE_PAUSED)
                        .flatMap(finding -> finding.hints().stream())
                        .toList()
                : List.of(why(service));
        findings.add(new Finding(
                FindingCode.UPDATE_PAUSED, Severity.WARNING, FindingSubjects.of(service), message, List.of(), hints));
    }

    private void addUnhealthy(Service service, ServiceHealth health, boolean explain) {
        List<String> details = new ArrayList<>();
        List<Hint> hints = new ArrayList<>();
        List<Task> examples = Stream.concat(
                        Stream.ofNullable(health.example()),
                        health.outages().stream().limit(1).map(TaskOutage::task))
                .distinct()
                .toList();
        for (Task example : explain ? examples : List.<Task>of()) {
            Explanation explanation = explainer().explain(example);
            details.add(explanation.name() + ": " + explanation.summary());
            for (Explanation.Entry finding : explanation.findings()) {
                if (finding.subjects().contains(explanation.name())) {
                    finding.rejections().forEach(group -> details.add(describe(group)));
                    hints.addAll(finding.hints());
                }
            }
        }
        if (hints.isEmpty()) {
            hints.add(why(service));
        }
        String count = health.running() + "/" + health.desired() + " tasks running" + health.describeOutages();
        findings.add(new Finding(
                code(service, health),
                severity(health),
                FindingSubjects.of(service),
                TaskStates.isJob(service)
                        ? describeJob(service)
                        : health.running() < health.desired()
                                        || !health.outages().isEmpty()
                                ? count
                                : count + ", but they keep failing",
                details.stream().limit(DETAILS_MAX).toList(),
                hints));
    }

    static FindingCode code(Service service, ServiceHealth health) {
        if (TaskStates.isJob(service)) {
            JobRun failed = ServiceHealth.failedRun(service);
            if (failed == null) {
                return FindingCode.JOB_BLOCKED;
            }
            return failed.getState() == JobRun.State.TIMED_OUT
                    ? FindingCode.JOB_RUN_TIMED_OUT
                    : FindingCode.JOB_RUN_FAILED;
        }
        if (health.running() < health.desired()) {
            return health.running() == 0 ? FindingCode.SERVICE_DOWN : FindingCode.SERVICE_TASKS_MISSING;
        }
        return health.outages().isEmpty() ? FindingCode.SERVICE_CRASH_LOOP : FindingCode.SERVICE_UNREACHABLE;
    }

    private String describeJob(Service job) {
        JobRun failed = ServiceHealth.failedRun(job);
        return failed == null
                ? "the job has a task that failed or cannot be scheduled"
                : ScheduleExplainer.describe(failed, now);
    }

    private static Hint why(Service service) {
        return new Hint(
                "see the state of each task", "skep why " + ShellWords.quote(DisplayFormat.serviceName(service)));
    }

    private static String describe(RejectionGroup group) {
        String names = String.join(", ", group.names());
        String nodes = group.more() == 0
                ? names
                : names.isEmpty()
                        ? group.more() + (group.more() == 1 ? " node" : " nodes")
                        : names + " and " + group.more() + " more";
        return nodes + ": " + String.join("; ", group.reasons());
    }

    private void addCertificates() {
        addCertificate(
                FindingCode.SWARM_CA_EXPIRY,
                Subject.CLUSTER,
                "the swarm's root CA certificate",
                SwarmCertificate.ofRoot(visible),
                new Hint("rotate the CA", "skep swarm ca --rotate"));
        for (Node node : visible.nodes().values()) {
            addCertificate(
                    FindingCode.SWARM_CERTIFICATE_EXPIRY,
                    FindingSubjects.of(node),
                    "the node certificate was not renewed, and",
                    SwarmCertificate.of(node),
                    new Hint(
                            "on that node, check that its clock is right and that it reaches a manager",
                            Explainer.localStatusCommand(node)));
        }
    }

    private void addCertificate(
            FindingCode code, Subject subject, String what, @Nullable SwarmCertificate certificate, Hint hint) {
        if (certificate == null || !certificate.isExpiring(now)) {
            return;
        }
        Duration left = Duration.between(now, certificate.expiry());
        String time = HumanDuration.format(left.abs());
        findings.add(new Finding(
                code,
                left.isNegative() ? Severity.CRITICAL : Severity.WARNING,
                subject,
                what + (left.isNegative() ? " expired " + time + " ago" : " expires in " + time),
                hint));
    }
}
