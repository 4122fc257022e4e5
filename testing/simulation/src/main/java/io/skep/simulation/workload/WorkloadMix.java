package io.skep.simulation.workload;

import static io.skep.simulation.workload.Action.Kind.ATTACH;
import static io.skep.simulation.workload.Action.Kind.BREAK_CONNECTIONS;
import static io.skep.simulation.workload.Action.Kind.CHANGE_CLUSTER;
import static io.skep.simulation.workload.Action.Kind.CHANGE_NEEDS;
import static io.skep.simulation.workload.Action.Kind.CHANGE_POLICIES;
import static io.skep.simulation.workload.Action.Kind.CREATE_DEMANDING_SERVICE;
import static io.skep.simulation.workload.Action.Kind.CREATE_JOB;
import static io.skep.simulation.workload.Action.Kind.CREATE_NETWORK;
import static io.skep.simulation.workload.Action.Kind.CREATE_SECRET;
import static io.skep.simulation.workload.Action.Kind.CREATE_SERVICE;
import static io.skep.simulation.workload.Action.Kind.DEMOTE;
import static io.skep.simulation.workload.Action.Kind.HAND_OVER;
import static io.skep.simulation.workload.Action.Kind.JOIN_NODE;
import static io.skep.simulation.workload.Action.Kind.KILL_CONTAINER;
import static io.skep.simulation.workload.Action.Kind.LABEL_NODE;
import static io.skep.simulation.workload.Action.Kind.LOSE_OFFICE;
import static io.skep.simulation.workload.Action.Kind.PARTITION;
import static io.skep.simulation.workload.Action.Kind.PROMOTE;
import static io.skep.simulation.workload.Action.Kind.READ;
import static io.skep.simulation.workload.Action.Kind.REBOOT;
import static io.skep.simulation.workload.Action.Kind.REMOVE_NETWORK;
import static io.skep.simulation.workload.Action.Kind.REMOVE_NODE;
import static io.skep.simulation.workload.Action.Kind.REMOVE_SERVICE;
import static io.skep.simulation.workload.Action.Kind.REPEAT_REQUEST;
import static io.skep.simulation.workload.Action.Kind.RESTART_DAEMON;
import static io.skep.simulation.workload.Action.Kind.RESTART_MANAGERS;
import static io.skep.simulation.workload.Action.Kind.ROLL_BACK_SERVICE;
import static io.skep.simulation.workload.Action.Kind.RUN_JOB_AGAIN;
import static io.skep.simulation.workload.Action.Kind.SCALE_SERVICE;
import static io.skep.simulation.workload.Action.Kind.SET_AVAILABILITY;
import static io.skep.simulation.workload.Action.Kind.UPDATE_SERVICE;

import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.SplittableRandom;

/**
 * The workload mix of one run (swarm testing). With a single distribution, every run has a little of everything and
 * stresses nothing. So each seed picks a focus, omits many kinds of operations and faults, and makes each service and
 * node feature absent, rare or common.
 */
public final class WorkloadMix {
    /** The fixed distribution for plans that are not varied, which keeps their recorded traces unchanged. */
    static final WorkloadMix UNIFORM = new WorkloadMix();

    /** The dominant actions of a run; the first one also opens the run. */
    enum Focus {
        EVERYTHING(CREATE_SERVICE),
        UPDATES(CREATE_SERVICE, UPDATE_SERVICE, CHANGE_POLICIES, ROLL_BACK_SERVICE, HAND_OVER),
        HISTORY(CREATE_SERVICE, KILL_CONTAINER, CHANGE_CLUSTER, SCALE_SERVICE),
        JOBS(CREATE_JOB, RUN_JOB_AGAIN, KILL_CONTAINER, SET_AVAILABILITY, REBOOT),
        ALLOCATION(CREATE_DEMANDING_SERVICE, CREATE_NETWORK, REMOVE_NETWORK, CHANGE_NEEDS, REMOVE_SERVICE, ATTACH),
        AGENTS(CREATE_SERVICE, RESTART_DAEMON, REBOOT, SCALE_SERVICE, REMOVE_SERVICE, BREAK_CONNECTIONS),
        REQUESTS(CREATE_SERVICE, REPEAT_REQUEST, LOSE_OFFICE, RESTART_MANAGERS, READ),
        NODES(CREATE_SERVICE, SET_AVAILABILITY, LABEL_NODE, PROMOTE, DEMOTE, REMOVE_NODE, JOIN_NODE, PARTITION);

        @SuppressWarnings("ImmutableEnumChecker")
        private final List<Action.Kind> kinds;

        Focus(Action.Kind... kinds) {
            this.kinds = List.of(kinds);
        }
    }

    /** Optional features of services, networks and nodes. */
    public enum Feature {
        /** No constraints, reservations or limits of replicas, so that every task finds a node. */
        FITS_ANYWHERE,
        RESTART_LIMITS,
        RESTART_WINDOWS,
        UPDATE_POLICIES,
        UDP_PORTS,
        DNS_ROUND_ROBIN,
        NETWORKS,
        ADDRESS_RANGES,
        /** Operations on containers fail for a while, hang, or ignore that they are cancelled. */
        ENGINE_TROUBLE,
        /** An operation or fault follows the one before within moments. */
        BURSTS,
        /**
         * Reservations so large that one or two tasks fill a node; only where the focus does not need tasks that run.
         */
        LARGE_RESERVATIONS
    }

    private static final int[] PERCENTS = {0, 0, 25, 80};
    private static final int FOCUS_WEIGHT = 14;

    final Focus focus;

    /** The images that services have. */
    public final List<String> images;

    /** Whether nodes run tasks with the real task manager, and not as a third-party agent would. */
    public final boolean taskManagers;

    /** Whether task managers keep their tasks in real files. */
    public final boolean files;

    /** Whether the cluster has few subnets, with few addresses. */
    public final boolean smallPools;

    /** Whether the run overflows the command result cache. */
    final boolean flood;

    /** Whether the run ends with the loss of machines: see {@code NodeLossCheck}. */
    public final boolean checksNodeLoss;

    private final Map<Action.Kind, Integer> weights = new EnumMap<>(Action.Kind.class);
    private final Map<Feature, Integer> percents = new EnumMap<>(Feature.class);

    private WorkloadMix() {
        focus = Focus.EVERYTHING;
        images = SimulatedImages.IMAGES;
        taskManagers = false;
        files = false;
        smallPools = false;
        flood = false;
        checksNodeLoss = true;
    }

    WorkloadMix(long seed) {
        SplittableRandom random = new SplittableRandom(seed);
        focus = Focus.values()[random.nextInt(Focus.values().length)];
        taskManagers = focus == Focus.AGENTS || random.nextInt(5) > 0;
        files = taskManagers && random.nextInt(focus == Focus.AGENTS ? 2 : 10) == 0;
        smallPools = random.nextInt(focus == Focus.ALLOCATION ? 2 : 8) == 0;
        flood = focus == Focus.REQUESTS && random.nextInt(4) == 0;
        checksNodeLoss = focus == Focus.NODES || random.nextInt(4) == 0;
        List<String> chosen = new ArrayList<>(List.of(SimulatedImages.GOOD));
        SimulatedImages.IMAGES.stream().filter(image -> random.nextBoolean()).forEach(chosen::add);
        images = List.copyOf(chosen);
        // Some runs have only operations, others mostly faults.
        int faultWeight = random.nextInt(4);
        for (Action.Kind kind : Action.Kind.values()) {
            if (kind.isSupplementary()) {
                continue;
            }
            boolean leftOut = focus != Focus.EVERYTHING && random.nextBoolean();
            int weight = leftOut ? 0 : kind.weight() * (kind.isFault() ? faultWeight : 2);
            weights.put(kind, weight + (focus.kinds.contains(kind) ? FOCUS_WEIGHT * random.nextInt(1, 4) : 0));
        }
        for (Feature feature : Feature.values()) {
            percents.put(feature, PERCENTS[random.nextInt(PERCENTS.length)]);
        }
        switch (focus) {
            case UPDATES -> common(Feature.FITS_ANYWHERE, Feature.UPDATE_POLICIES);
            case HISTORY, JOBS, AGENTS -> common(Feature.FITS_ANYWHERE);
            case ALLOCATION -> common(Feature.NETWORKS);
            case NODES, EVERYTHING -> common(Feature.LARGE_RESERVATIONS);
            default -> {}
        }
    }

    private void common(Feature... features) {
        for (Feature feature : features) {
            percents.put(feature, PERCENTS[PERCENTS.length - 1]);
        }
    }

    /** Returns the first actions of a run, which create objects for later actions to operate on. */
    List<Action.Kind> opening() {
        Action.Kind first = focus.kinds.getFirst();
        return List.of(CREATE_NETWORK, CREATE_SECRET, first, first);
    }

    Action.Kind nextKind(Random random) {
        int point = random.nextInt(
                weights.values().stream().mapToInt(Integer::intValue).sum());
        for (Map.Entry<Action.Kind, Integer> each : weights.entrySet()) {
            point -= each.getValue();
            if (point < 0) {
                return each.getKey();
            }
        }
        throw new IllegalStateException("weights do not add up");
    }

    /**
     * Decides whether one more service, network or operation has a feature. Draws no random number for an absent
     * feature.
     */
    public boolean has(Feature feature, Random random) {
        int percent = percents.getOrDefault(feature, 0);
        return percent > 0 && random.nextInt(100) < percent;
    }

    @Override
    public String toString() {
        return focus + (taskManagers ? "" : ", third-party agents") + (smallPools ? ", small pools" : "") + ", "
                + percents;
    }
}
