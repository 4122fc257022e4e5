package io.skep.simulation.workload;

import com.google.protobuf.ByteString;
import io.skep.common.label.SkepLabel;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.Annotations;
import io.skep.wire.Command;
import io.skep.wire.Config;
import io.skep.wire.NodePolicy;
import io.skep.wire.RotateData;
import io.skep.wire.Secret;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.UpdateBalance;
import java.util.List;
import java.util.Random;
import org.jspecify.annotations.Nullable;

/** Generates rotations of secrets and configs, rebalances, and the drains that make them necessary. */
public final class ChangeWorkload {
    private static final List<Action.Kind> ACTIONS = List.of(
            Action.Kind.ROTATE_DATA,
            Action.Kind.ROTATE_DATA,
            Action.Kind.ROTATE_DATA,
            Action.Kind.REBALANCE,
            Action.Kind.REBALANCE,
            Action.Kind.SET_AVAILABILITY,
            Action.Kind.SET_AVAILABILITY,
            Action.Kind.CREATE_SERVICE);

    /** Few enough that a rotation often finds an existing version. */
    private static final int CONTENTS = 4;

    private static final String CROWDED_SERVICE = "crowded";
    private static final long UNEVEN_STEP_NANOS = 2_000_000_000;

    private ChangeWorkload() {}

    /**
     * Turns some of a plan's actions into those of this workload, so that the run takes no longer. A run with volumes
     * gets only a few rebalances.
     */
    static void replaceActions(List<Action> actions, long seed, boolean volumes) {
        Random random = new Random(seed * 0x9E3779B97F4A7C15L + 7);
        for (int i = 0; i < actions.size(); i++) {
            Action action = actions.get(i);
            if (action.kind().weight() > 0 && random.nextInt(volumes ? 12 : 3) == 0) {
                Action.Kind kind = volumes ? Action.Kind.REBALANCE : SpecGenerator.pickOne(ACTIONS, random);
                actions.set(i, new Action(action.atNanos(), kind, action.seed()));
            }
        }
        if (!volumes) {
            actions.add(new Action(Plan.BEGIN_NANOS - 500_000_000, Action.Kind.CREATE_SECRET, random.nextLong()));
            actions.add(new Action(Plan.BEGIN_NANOS - 500_000_000, Action.Kind.CREATE_CONFIG, random.nextLong()));
            addUnevenService(actions, random);
        }
    }

    /** Random drains rarely leave a service so uneven that its rebalance takes more than one move. */
    private static void addUnevenService(List<Action> actions, Random random) {
        long at = Plan.BEGIN_NANOS - 400_000_000;
        for (Action.Kind kind : List.of(Action.Kind.CROWD_NODE, Action.Kind.RELEASE_CROWD, Action.Kind.REBALANCE)) {
            actions.add(new Action(at, kind, random.nextLong()));
            at += UNEVEN_STEP_NANOS;
        }
    }

    /**
     * Gives a new service a drain timeout that ends within a run. Draws no random number, so recorded plans stay valid.
     */
    public static void vary(Command.Builder command) {
        if (command.hasCreateService()) {
            Annotations.Builder service =
                    command.getCreateServiceBuilder().getSpecBuilder().getAnnotationsBuilder();
            service.putLabels(
                    SkepLabel.DRAIN_TIMEOUT.key(),
                    Math.floorMod(service.getName().hashCode(), 5) * 6 + "s");
        }
    }

    /** Returns the command of an action, or null if there is nothing to act on. */
    public static Command.@Nullable Builder command(Action.Kind kind, ClusterState state, Random random) {
        return switch (kind) {
            case REBALANCE -> Command.newBuilder().setUpdateBalance(balance(random));
            case CROWD_NODE -> crowdNode(random);
            case RELEASE_CROWD -> releaseCrowd(state);
            default -> rotation(state, random);
        };
    }

    private static Command.Builder crowdNode(Random random) {
        Command.Builder command = Command.newBuilder();
        ServiceSpec.Builder spec = command.getCreateServiceBuilder().getSpecBuilder();
        spec.getAnnotationsBuilder().setName(CROWDED_SERVICE);
        spec.getReplicatedBuilder().setReplicas(random.nextInt(3, 6));
        spec.getUpdateBuilder().setParallelism(1).setMonitor(SpecGenerator.seconds(1));
        spec.getTaskBuilder().getContainerBuilder().setImage(SimulatedImages.GOOD + ":0");
        spec.getTaskBuilder().getPlacementBuilder().addConstraints("node.hostname==w1");
        return command;
    }

    private static Command.@Nullable Builder releaseCrowd(ClusterState state) {
        for (Service service : state.services().values()) {
            if (service.getSpec().getAnnotations().getName().equals(CROWDED_SERVICE)) {
                Command.Builder command = Command.newBuilder();
                command.getUpdateServiceBuilder()
                        .setServiceId(service.getId())
                        .setServiceVersion(service.getMeta().getVersion())
                        .setSpec(service.getSpec())
                        .getSpecBuilder()
                        .getTaskBuilder()
                        .getPlacementBuilder()
                        .clearConstraints();
                return command;
            }
        }
        return null;
    }

    private static UpdateBalance.Builder balance(Random random) {
        UpdateBalance.Builder change = UpdateBalance.newBuilder();
        return switch (random.nextInt(8)) {
            case 0 -> change.setCancel(true);
            case 1 ->
                change.setPolicy(NodePolicy.newBuilder()
                        .setAutoRebalance(random.nextInt(3) > 0)
                        .setRebalanceDelay(SpecGenerator.seconds(1 + random.nextInt(3))));
            default -> change.setStart(true);
        };
    }

    private static Command.@Nullable Builder rotation(ClusterState state, Random random) {
        RotateData.Builder request = RotateData.newBuilder()
                .setData(ByteString.copyFromUtf8("v" + random.nextInt(CONTENTS)))
                .setUpdateServices(random.nextInt(6) > 0)
                .setTimeout(SpecGenerator.seconds(2 + random.nextInt(30)));
        Secret secret = SpecGenerator.pick(SpecGenerator.sorted(state, Kind.SECRET), random);
        Config config = SpecGenerator.pick(SpecGenerator.sorted(state, Kind.CONFIG), random);
        if (config != null && (secret == null || random.nextInt(3) == 0)) {
            return Command.newBuilder().setRotateData(request.setConfigId(config.getId()));
        }
        return secret == null ? null : Command.newBuilder().setRotateData(request.setSecretId(secret.getId()));
    }
}
