package io.skep.simulation.cluster;

import com.google.protobuf.TextFormat;
import io.skep.common.container.ProjectMember;
import io.skep.control.ControlLoop;
import io.skep.control.data.node.VolumeOperations;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.RestoredVolumes;
import io.skep.control.model.CommandException;
import io.skep.control.model.ProtoTimes;
import io.skep.control.project.ProjectClaims;
import io.skep.simulation.environment.Trace;
import io.skep.simulation.invariants.Invariants;
import io.skep.simulation.workload.SpecGenerator;
import io.skep.store.ClusterState;
import io.skep.store.Commit;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeSpec;
import io.skep.wire.NodeStatus;
import io.skep.wire.ProjectClaim;
import io.skep.wire.RegisterNode;
import io.skep.wire.ReportSessions;
import io.skep.wire.ReportedProjects;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The cluster of {@link ProjectSimulation}: the production control loop, and two nodes that can run a project. While it
 * is faulty, their claims, orders and reports lag independently.
 */
final class ProjectCluster {
    static final String RECORD = ProjectMember.recipeName(HostProject.NAME);

    private static final int SILENT_TURNS_MAX = 3;
    private static final Duration WORKER_TIMEOUT = Duration.ofMinutes(1);

    enum Form {
        /** The managers are other nodes, and always have a quorum. */
        TWO_WORKERS("m"),
        MANAGER_AND_WORKER("a"),
        TWO_MANAGERS("a b");

        private final String managers;

        Form(String managers) {
            this.managers = managers;
        }
    }

    /** A node, with the turns that are left of each of its faults. */
    final class Host {
        final String id;
        final HostProject project = new HostProject();
        final HostProjectCopies copies;
        final boolean reachesRepository = random.nextBoolean();
        int offTurns;
        int cutOffTurns;

        /** The number of turns in a row in which it has got its claim and sent its report. */
        int currentTurns;

        private int silentTurns;
        private boolean claimOutdated;
        private @Nullable ReportedProjects reported;
        private ClusterState seen = state();
        private List<VolumeOperation> operations = List.of();

        private Host(String id) {
            this.id = id;
            this.copies = new HostProjectCopies(ProjectCluster.this, this, project, random);
        }

        void powerOff(int turns) {
            offTurns = turns;
            project.boot();
            restart();
        }

        private void restart() {
            copies.restart();
            operations = List.of();
            reported = null;
        }

        boolean isConnected() {
            return hasLeader()
                    && offTurns == 0
                    && (managers.contains(id)
                            || (cutOffTurns == 0 && managerHosts().allMatch(manager -> manager.cutOffTurns == 0)));
        }

        boolean writes() {
            return offTurns == 0 && project.isRunning() && !copies.isWithoutLease();
        }
    }

    final List<Host> hosts;

    private final Trace trace;
    private final Random random;
    private final Consumer<Commit> observer;
    private final SteppedLeader leader;
    private List<String> managers;
    private boolean faulty;
    private boolean led = true;

    /** The state in the backup repository. */
    private ClusterState saved = ClusterState.empty();

    ProjectCluster(Form form, Trace trace, Random random, Consumer<Commit> observer) {
        this.trace = trace;
        this.random = random;
        this.observer = observer;
        this.managers = List.of(form.managers.split(" "));
        Cluster.Builder cluster = Cluster.newBuilder();
        cluster.getSpecBuilder()
                .getDispatcherBuilder()
                .getHeartbeatPeriodBuilder()
                .setSeconds(5);
        this.leader = new SteppedLeader(
                cluster,
                Stream.concat(Stream.of("a", "b"), managers.stream())
                        .distinct()
                        .map(this::node)
                        .toList(),
                random);
        this.hosts = Stream.of("a", "b").map(Host::new).toList();
    }

    private Node node(String id) {
        Node.Builder node = SteppedLeader.node(id, managers.contains(id)).toBuilder();
        node.getSpecBuilder()
                .setAvailability(id.equals("m") ? NodeSpec.Availability.DRAIN : NodeSpec.Availability.ACTIVE);
        node.getDescriptionBuilder().getReplicationBuilder();
        return node.build();
    }

    ClusterState state() {
        return leader.state();
    }

    Instant now() {
        return leader.now();
    }

    @Nullable
    VolumeRecord recipe() {
        return state().volumes().get(RECORD);
    }

    Host host(String id) {
        return hosts.stream().filter(host -> host.id.equals(id)).findFirst().orElseThrow();
    }

    Host other(Host host) {
        return hosts.get(1 - hosts.indexOf(host));
    }

    boolean isFaulty() {
        return faulty;
    }

    void setFaulty(boolean next) {
        faulty = next;
    }

    private Stream<Host> managerHosts() {
        return hosts.stream().filter(host -> managers.contains(host.id));
    }

    boolean isManager(Host host) {
        return managers.contains(host.id);
    }

    boolean hasLeader() {
        return managerHosts().allMatch(host -> host.offTurns == 0 && (managers.size() == 1 || host.cutOffTurns == 0));
    }

    void changeLeader() {
        led = false;
    }

    void turn() {
        leader.pass(Duration.ofSeconds(1));
        for (Host host : hosts) {
            host.offTurns = Math.max(0, host.offTurns - 1);
            host.cutOffTurns = Math.max(0, host.cutOffTurns - 1);
        }
        if (hasLeader() && !led) {
            log(() -> "a new leader");
            leader.elect();
        }
        led = hasLeader();
        if (led) {
            reportSessions();
        }
        hosts.forEach(this::work);
    }

    private void reportSessions() {
        ReportSessions.Builder sessions = ReportSessions.newBuilder().setManagerId(managers.getFirst());
        if (managerHosts().findAny().isEmpty()) {
            sessions.addAllNodeIds(managers);
        }
        for (Host host : hosts) {
            host.silentTurns = host.isConnected() ? 0 : host.silentTurns + 1;
            if (host.silentTurns > SILENT_TURNS_MAX) {
                sessions.addLostNodeIds(host.id);
            } else if (host.silentTurns == 0 && host.reported != null) {
                sessions.addNodeIds(host.id);
            }
        }
        var _ = deliver(Command.newBuilder().setReportSessions(sessions).build());
    }

    private boolean isPrompt() {
        return !faulty || random.nextInt(3) > 0;
    }

    private void work(Host host) {
        if (host.isConnected()) {
            synchronize(host);
        } else {
            host.reported = null;
            host.currentTurns = 0;
        }
        if (host.offTurns == 0) {
            host.copies.work(host.operations);
            host.project.turn(host.copies.isWithoutLease());
        }
    }

    private void synchronize(Host host) {
        ReportedProjects report = host.project.report();
        host.claimOutdated |= host.reported == null;
        if (host.reported == null || (!report.equals(host.reported) && isPrompt())) {
            host.reported = report;
            var _ = deliver(Command.newBuilder()
                    .setRegisterNode(RegisterNode.newBuilder()
                            .setNodeId(host.id)
                            .setManagerId(managers.getFirst())
                            .setDescription(
                                    node(host.id).getDescription().toBuilder().setProjects(report)))
                    .build());
        }
        if (host.claimOutdated && isPrompt()) {
            host.claimOutdated = false;
            ProjectClaim claim =
                    ProjectClaims.on(state(), host.id).stream().findFirst().orElse(null);
            host.project.apply(claim);
            log(() -> host.id + " gets the claim " + (claim == null ? "none" : claim.getRole()) + ": " + host.project);
        }
        if (isPrompt()) {
            host.seen = state();
            host.operations = VolumeOperations.ofNode(host.seen, host.id);
        }
        host.currentTurns =
                report.equals(host.reported) && !host.claimOutdated && host.seen.version() == state().version()
                        ? host.currentTurns + 1
                        : 0;
    }

    void backUp() {
        if (hasLeader()) {
            saved = state();
        }
    }

    /**
     * Returns the state that {@code skep recover} finds on a node. A worker has that from which its last orders came.
     */
    private ClusterState newestState(Host host) {
        if (isManager(host)) {
            return state();
        }
        return host.reachesRepository && saved.version() > host.seen.version() ? saved : host.seen;
    }

    /** Returns whether that state has every change of the project's node. The others need the volumes' marks. */
    boolean knowsOwner(Host host) {
        return ownership(newestState(host)).equals(ownership(state()));
    }

    private static List<Object> ownership(ClusterState state) {
        VolumeRecord recipe = state.volumes().get(RECORD);
        return recipe == null
                ? List.of()
                : List.of(recipe.getUid(), recipe.getGeneration(), PeriodicCopies.isInstalling(recipe));
    }

    /** As {@code RestoredCluster} does. */
    void takeOver(Host survivor) {
        log(() -> survivor.id + " takes over");
        ClusterState backup = newestState(survivor);
        Transaction transaction = new Transaction(backup, now());
        managers = List.of(survivor.id);
        for (Node known : SpecGenerator.sorted(backup, Kind.NODE)) {
            Node.Builder node =
                    known.toBuilder().setRole(known.getId().equals(survivor.id) ? NodeRole.MANAGER : NodeRole.WORKER);
            node.getSpecBuilder().setDesiredRole(node.getRole());
            node.getStatusBuilder()
                    .setState(known.getId().equals(survivor.id) ? NodeStatus.State.UNKNOWN : NodeStatus.State.DOWN);
            transaction.put(Kind.NODE, node.build());
        }
        for (VolumeRecord volume : SpecGenerator.sorted(backup, Kind.VOLUME)) {
            transaction.put(Kind.VOLUME, RestoredVolumes.restore(volume, Duration.ofHours(1)));
        }
        transaction.put(
                Kind.CLUSTER,
                Objects.requireNonNull(backup.cluster()).toBuilder()
                        .setReconnectUntil(ProtoTimes.timestamp(now().plus(WORKER_TIMEOUT)))
                        .build());
        leader.restore(transaction.commit());
        // The versions of a real takeover skip all earlier ones.
        saved = ClusterState.empty();
        hosts.forEach(Host::restart);
    }

    /** Returns whether the leader accepts a node's report. */
    boolean deliver(Command report) {
        ControlLoop.Outcome outcome = execute(report);
        if (outcome.error() != null) {
            throw outcome.error();
        }
        return !Objects.requireNonNull(outcome.result()).getId().isEmpty();
    }

    /** Returns whether a command of the owner is accepted. */
    boolean submit(Command.Builder command) {
        if (!hasLeader() || !led) {
            return false;
        }
        log(() -> TextFormat.printer().emittingSingleLine(true).printToString(command));
        CommandException error = execute(command.build()).error();
        if (error != null && error.code() == CommandException.Code.UNKNOWN) {
            throw error;
        } else if (error != null) {
            log(() -> "refused: " + error.text());
        }
        return error == null;
    }

    private ControlLoop.Outcome execute(Command command) {
        SteppedLeader.Step step = leader.step(leader.begin(), List.of(command));
        Commit commit = step.commit();
        if (commit != null) {
            log(() -> Invariants.describe(commit));
            if (commit.events().stream().anyMatch(event -> ProjectClaims.isAffectedBy(event, commit.after()))) {
                hosts.forEach(host -> host.claimOutdated = true);
            }
            observer.accept(commit);
        }
        return step.outcomes().getFirst();
    }

    void log(Supplier<String> event) {
        trace.log("project", "", () -> now() + " " + event.get());
    }
}
