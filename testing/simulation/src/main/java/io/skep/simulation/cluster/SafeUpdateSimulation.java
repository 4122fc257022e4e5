package io.skep.simulation.cluster;

import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.control.ControlLoop;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.deployment.update.StackHistory;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.simulation.environment.ViolationRecorder;
import io.skep.wire.ChangeStackUpdate;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.Mount;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.Phase;
import io.skep.wire.Task;
import io.skep.wire.VolumeSettings;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * Runs safe, plain and rolling deployments of a stack on two nodes with the production control loop, and rollbacks to
 * earlier ones, while clients write. Leaders change, nodes are cut off, reports get lost, operations fail, and users
 * cancel or deploy again.
 *
 * <p>It has its own state, clock and random source, and does not affect the rest of a run.
 */
final class SafeUpdateSimulation {
    static final String STACK = "shop";
    static final String BROKEN = "-broken";

    /** Such a version runs, but never listens. */
    static final String SILENT = "-silent";

    /** Separates an image's schema from the number of a plain or rolling deployment, which need not migrate. */
    static final String SAME_SCHEMA = "_";

    private static final int UPDATES = 11;
    private static final Set<Integer> PLAIN = Set.of(4, 5, 7);
    private static final int ROLLING = 8;
    private static final int FIRST_ROLLBACK = 9;
    private static final int FAULTY_TURNS = 60;
    private static final int RECOVERY_TURNS = 400;

    private final ViolationRecorder verdict;
    private final Random random;

    private final List<SafeUpdateHost> hosts;
    private final Map<String, Instant> cutOffUntil = new TreeMap<>();
    /** The images that each successful deployment left, by its number. */
    private final Map<Long, List<String>> deployed = new TreeMap<>();

    /** The images that a deployment had reached when the next command came. A cancellation returns to those. */
    private final Map<Long, List<String>> interrupted = new TreeMap<>();

    private final SteppedLeader leader;

    /** Whether the present version migrates both volumes outside a safe update, so that no earlier image may start. */
    private boolean irreversible;

    SafeUpdateSimulation(ViolationRecorder verdict, Random random) {
        this.verdict = verdict;
        this.random = random;

        this.hosts = List.of(new SafeUpdateHost("a", verdict, random), new SafeUpdateHost("b", verdict, random));

        Cluster.Builder cluster = Cluster.newBuilder();
        cluster.getSpecBuilder().getOrchestrationBuilder().setTaskHistoryRetentionLimit(1 + random.nextInt(5));
        cluster.getVolumesBuilder().setPolicy(VolumeSettings.Policy.PINNED);
        this.leader = new SteppedLeader(
                cluster,
                hosts.stream().map(host -> SteppedLeader.node(host.id, false)).toList(),
                random);
    }

    /** Returns the deployments after the first one. */
    List<StackUpdate> run() {
        SteppedLeader.runQuietly(verdict, this::runUpdates);
        return StackUpdates.history(leader.state(), STACK).stream().skip(1).toList();
    }

    private void runUpdates() {
        start(0, false);
        recover(0);
        for (int version = 1; version <= UPDATES && verdict.first() == null; version++) {
            StackHistory history = new StackHistory(leader.state(), STACK);
            history.entry(history.current())
                    .filter(current -> current.getPhase() == Phase.SUCCEEDED)
                    .ifPresent(current -> deployed.put(current.getNumber(), images()));
            // With the label for rolling updates, the owner vouches that the previous image can return.
            irreversible = PLAIN.contains(version) && random.nextBoolean();
            if (version >= FIRST_ROLLBACK) {
                rollBack(history, random.nextBoolean());
            } else {
                start(version, random.nextBoolean());
            }
            for (int turn = 0; turn < FAULTY_TURNS && StackUpdates.isActive(leader.state(), STACK); turn++) {
                disturb(version);
                turn(true);
            }
            recover(version);
            checkOutcome();
        }
    }

    private static boolean restoresNoData(int version) {
        return PLAIN.contains(version) || version == ROLLING;
    }

    private void start(int version, boolean broken) {
        boolean plain = PLAIN.contains(version);
        String image = restoresNoData(version)
                ? (irreversible ? "app:" + version : schema(images().getFirst()))
                        + SAME_SCHEMA
                        + leader.state().version()
                : "app:" + version;
        ServiceSpec.Builder first = spec("a", image).toBuilder();
        if (version == ROLLING) {
            first.getAnnotationsBuilder().putLabels(SkepLabel.SAFE_UPDATE.key(), "rolling");
        }
        String fault = plain && isSeenListening() && random.nextBoolean() ? SILENT : BROKEN;
        ChangeStackUpdate.Builder change = ChangeStackUpdate.newBuilder();
        change.getStartBuilder()
                .setPlain(plain)
                .addServices(first)
                .addServices(spec("b", image + (broken ? fault : "")))
                .getTimeoutBuilder()
                .setSeconds(version == 0 ? RECOVERY_TURNS : 40);
        submit(change);
    }

    /** A version that does not listen is good unless the one before it was seen to. */
    private boolean isSeenListening() {
        List<Task> tasks = leader.state().tasksOfNode("b").stream()
                .filter(TaskStates::isServing)
                .toList();
        return !tasks.isEmpty()
                && tasks.stream()
                        .allMatch(task -> task.getStatus()
                                        .getContainer()
                                        .getReachability()
                                        .getListeningCount()
                                > 0);
    }

    /** Without all its data, an owner can return only to a version that has the present schema. */
    private void rollBack(StackHistory history, boolean data) {
        List<Long> targets = deployed.keySet().stream()
                .filter(number -> data
                        ? history.copyOf(number)
                                .filter(copy -> copy.getUncopiedCount() == 0)
                                .isPresent()
                        : history.specsOf(number).isPresent()
                                && schema(imagesOf(number).getFirst()).equals(schema(images().getFirst())))
                .toList();
        if (!targets.isEmpty()) {
            ChangeStackUpdate.Builder change = ChangeStackUpdate.newBuilder();
            change.getRollBackBuilder()
                    .setTo(targets.get(random.nextInt(targets.size())))
                    .setSpecsOnly(!data)
                    .getTimeoutBuilder()
                    .setSeconds(40);
            submit(change);
        }
    }

    private void checkOutcome() {
        StackUpdate last = StackUpdates.history(leader.state(), STACK).getLast();
        if (last.getPhase() != Phase.SUCCEEDED) {
            return;
        }
        if (last.hasReturnsTo() && !images().equals(imagesOf(last.getReturnsTo()))) {
            var _ = verdict.violation(
                    "a rollback reaches its target",
                    "deployment " + last.getReturnsTo() + " had " + imagesOf(last.getReturnsTo()) + ", not "
                            + images());
        } else if (!last.hasReturnsTo() && images().getLast().endsWith(SILENT)) {
            var _ = verdict.violation(
                    "no silent version succeeds", "deployment " + last.getNumber() + " has " + images());
        }
    }

    private List<String> imagesOf(long number) {
        return deployed.getOrDefault(number, interrupted.getOrDefault(number, List.of()));
    }

    private List<String> images() {
        return StackUpdates.services(leader.state(), STACK).stream()
                .map(service -> service.getSpec().getTask().getContainer().getImage())
                .toList();
    }

    static String schema(String image) {
        int end = image.indexOf(SAME_SCHEMA);
        return end < 0 ? image : image.substring(0, end);
    }

    private void submit(ChangeStackUpdate.Builder change) {
        StackUpdate active = StackUpdates.active(leader.state(), STACK);
        if (active != null) {
            interrupted.put(active.getNumber(), images());
        }
        step(List.of(Command.newBuilder()
                .setChangeStackUpdate(change.setStack(STACK))
                .build()));
    }

    private void disturb(int version) {
        int fault = random.nextInt(100);
        if (fault < 10) {
            leader.elect();
        } else if (fault < 14) {
            cutOffUntil.put(
                    hosts.get(random.nextInt(hosts.size())).id, leader.now().plusSeconds(random.nextInt(50)));
        } else if (fault < 15 && !irreversible) {
            submit(ChangeStackUpdate.newBuilder().setCancel(ChangeStackUpdate.Cancel.getDefaultInstance()));
        } else if (fault < 17 && PLAIN.contains(version)) {
            start(version, false);
        }
    }

    private void recover(int version) {
        for (int turn = 0; turn < RECOVERY_TURNS; turn++) {
            turn(false);
            if (restoresNoData(version)
                    && !StackUpdates.isActive(leader.state(), STACK)
                    && Stream.of(BROKEN, SILENT).anyMatch(images().getLast()::endsWith)) {
                // The failed version has stayed, so its owner deploys a fix.
                checkOutcome();
                start(version, false);
            }
            if (!StackUpdates.isActive(leader.state(), STACK)
                    && leader.state().volumes().values().stream().noneMatch(VolumeRecords::isReserved)
                    && hosts.stream().allMatch(SafeUpdateHost::write)) {
                return;
            }
        }
        var _ = verdict.violation(
                "safe updates end",
                "the stack takes no writes; its update is "
                        + StackUpdates.history(leader.state(), STACK).getLast().getPhase());
    }

    private void turn(boolean faulty) {
        leader.pass(Duration.ofSeconds(1));
        List<Command> reports = new ArrayList<>();
        for (SafeUpdateHost host : hosts) {
            if (!cutOffUntil.getOrDefault(host.id, leader.now()).isAfter(leader.now())) {
                host.work(leader.state(), faulty).stream()
                        .filter(_ -> !faulty || random.nextInt(5) > 0)
                        .forEach(reports::add);
            }
            if (irreversible) {
                hosts.forEach(database -> database.migrateWith(host));
            }
            var _ = host.write();
        }
        step(reports);
    }

    private void step(List<Command> commands) {

        for (ControlLoop.Outcome outcome : leader.step(leader.begin(), commands).outcomes()) {
            if (outcome.error() != null) {
                verdict.unexpected(outcome.error());
            }
        }
    }

    private static ServiceSpec spec(String nodeId, String image) {
        ServiceSpec.Builder spec = ServiceSpec.newBuilder();
        spec.getAnnotationsBuilder().setName(STACK + "_" + nodeId).putLabels(StackLabels.NAMESPACE, STACK);
        spec.getTaskBuilder().getPlacementBuilder().addConstraints("node.id==" + nodeId);
        spec.getTaskBuilder()
                .getContainerBuilder()
                .setImage(image)
                .addMountsBuilder()
                .setType(Mount.Type.VOLUME)
                .setSource(STACK + "_" + nodeId)
                .setTarget("/data");
        return spec.build();
    }
}
