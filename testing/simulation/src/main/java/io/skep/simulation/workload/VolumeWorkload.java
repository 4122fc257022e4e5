package io.skep.simulation.workload;

import io.skep.common.label.SkepLabel;
import io.skep.common.volume.SharedVolumeTerms;
import io.skep.control.data.mount.VolumeKinds;
import io.skep.simulation.environment.SimulatedVolumes;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.BackupSettings;
import io.skep.wire.Command;
import io.skep.wire.Mount;
import io.skep.wire.MoveVolume;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.UpdateBackups;
import io.skep.wire.UpdateVolume;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeSettings.Policy;
import io.skep.wire.VolumeSurvey;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import org.jspecify.annotations.Nullable;

/** Generates services with named volumes, and the commands of an operator who manages them. */
public final class VolumeWorkload {
    /** The actions of a run with volumes; those that are listed more often are more likely. */
    static final List<Action.Kind> ACTIONS = List.of(
            Action.Kind.CREATE_SERVICE,
            Action.Kind.UPDATE_SERVICE,
            Action.Kind.UPDATE_SERVICE,
            Action.Kind.SET_AVAILABILITY,
            Action.Kind.ISOLATE,
            Action.Kind.MOVE_VOLUME,
            Action.Kind.MOVE_VOLUME,
            Action.Kind.MOVE_VOLUME,
            Action.Kind.BACK_UP_VOLUME,
            Action.Kind.RESTORE_VOLUME,
            Action.Kind.RELEASE_VOLUME,
            Action.Kind.ADOPT_VOLUME);

    /** Few enough that services share volumes, and that a new service finds those of a removed one. */
    private static final int NAMES = 4;

    private static final long SECOND = 1_000_000_000L;

    private VolumeWorkload() {}

    /** Returns a move, and a restore, backup or update shortly before or after it. One seed selects one volume. */
    static List<Action> overlap(long atNanos, Random random) {
        long seed = random.nextLong();
        Action.Kind other = SpecGenerator.pickOne(
                List.of(
                        Action.Kind.RESTORE_VOLUME,
                        Action.Kind.RESTORE_VOLUME,
                        Action.Kind.BACK_UP_VOLUME,
                        Action.Kind.UPDATE_VOLUME_USER),
                random);
        return other == Action.Kind.UPDATE_VOLUME_USER
                ? List.of(
                        new Action(atNanos, Action.Kind.MOVE_VOLUME, seed),
                        new Action(atNanos + 1 + random.nextLong(SECOND), other, seed))
                : List.of(
                        new Action(atNanos, other, seed),
                        new Action(atNanos + 1 + random.nextLong(2 * SECOND), Action.Kind.MOVE_VOLUME, seed));
    }

    /** Returns a move, the loss of an owner during or after it, and a jump of all clocks while that node is down. */
    static List<Action> lostOwner(long atNanos, Random random) {
        long lostNanos = atNanos + random.nextLong(6 * SECOND);
        return List.of(
                new Action(atNanos, Action.Kind.MOVE_VOLUME, random.nextLong()),
                new Action(lostNanos, Action.Kind.LOSE_OWNER, random.nextLong()),
                new Action(lostNanos + 7 * SECOND, Action.Kind.ROTATE_KEYS, random.nextLong()));
    }

    /** Gives most new services volumes, and attaches the survey that the API would. */
    public static void vary(
            Command.Builder command, ClusterState state, SimulatedVolumes volumes, boolean mayShare, Random random) {
        if (command.hasCreateService() && random.nextInt(4) > 0) {
            ServiceSpec.Builder spec = command.getCreateServiceBuilder().getSpecBuilder();
            for (int i = random.nextInt(5) == 0 ? 2 : 1; i > 0; i--) {
                addMount(spec, "/data" + i, mayShare && random.nextInt(3) > 0, random);
            }
        }
        if (mayShare && command.getCreateService().hasSpec()) {
            keepOneWriter(command.getCreateServiceBuilder().getSpecBuilder());
        } else if (mayShare && command.getUpdateService().hasSpec()) {
            keepOneWriter(command.getUpdateServiceBuilder().getSpecBuilder());
        }
        if (command.hasCreateService()
                || command.hasUpdateService()
                || command.getUpdateVolume().hasPolicy()) {
            command.setVolumeSurvey(survey(state, volumes));
        }
    }

    private static void addMount(ServiceSpec.Builder spec, String target, boolean shared, Random random) {
        boolean perSlot = spec.hasReplicated() && random.nextInt(3) == 0;
        Mount.Builder mount = Mount.newBuilder()
                .setType(Mount.Type.VOLUME)
                .setSource((shared ? SimulatedVolumes.SHARED_PREFIX : "v")
                        + random.nextInt(NAMES)
                        + (perSlot ? "-{{.Task.Slot}}" : ""))
                .setTarget(target)
                .setReadonly(random.nextInt(8) == 0);
        if (shared) {
            mount.getVolumeOptionsBuilder().putLabels(SkepLabel.VOLUME.key(), SharedVolumeTerms.SHARED);
        } else if (random.nextInt(4) == 0) {
            mount.getVolumeOptionsBuilder().putLabels(SkepLabel.VOLUME.key(), VolumeKinds.PINNED);
        }
        if (spec.hasReplicated() && !perSlot && random.nextInt(4) > 0) {
            spec.getReplicatedBuilder().setReplicas(1);
        }
        spec.getTaskBuilder().getContainerBuilder().addMounts(mount);
    }

    /** A spec with several writers of a shared volume would be rejected. */
    private static void keepOneWriter(ServiceSpec.Builder spec) {
        List<Mount> mounts = List.copyOf(spec.getTask().getContainer().getMountsList());
        for (int i = 0; i < mounts.size(); i++) {
            Mount mount = mounts.get(i);
            if (!SimulatedVolumes.isShared(mount.getSource())
                    || mount.getReadonly()
                    || mount.getSource().contains("{{")) {
                continue;
            }
            if (spec.hasReplicated()) {
                spec.getReplicatedBuilder()
                        .setReplicas(Math.min(1, spec.getReplicated().getReplicas()));
            } else {
                spec.getTaskBuilder().getContainerBuilder().getMountsBuilder(i).setReadonly(true);
            }
        }
    }

    private static VolumeSurvey.Builder survey(ClusterState state, SimulatedVolumes volumes) {
        VolumeSurvey.Builder survey = VolumeSurvey.newBuilder();
        for (Node node : SpecGenerator.sorted(state, Kind.NODE)) {
            if (node.getStatus().getState() == NodeStatus.State.READY) {
                survey.addNodeIds(node.getId());
                volumes.names().stream()
                        .filter(name -> state.volumes().get(name) == null && volumes.find(node.getId(), name) != null)
                        .forEach(name -> survey.addCopies(
                                VolumeSurvey.Copy.newBuilder().setName(name).setNodeId(node.getId())));
            }
        }
        return survey;
    }

    /** Returns the command of an action on volumes, or null if there is nothing to act on. */
    public static Command.@Nullable Builder command(
            Action.Kind kind, ClusterState state, SimulatedVolumes volumes, Random random) {
        Command.Builder command = Command.newBuilder();
        if (kind == Action.Kind.PIN_VOLUMES) {
            return command.setUpdateVolume(UpdateVolume.newBuilder().setPolicy(Policy.PINNED));
        }
        if (kind == Action.Kind.CONFIGURE_BACKUPS) {
            return command.setUpdateBackups(UpdateBackups.newBuilder()
                    .setSettings(BackupSettings.newBuilder().setDowntimeLimitSeconds(1 + random.nextInt(20))));
        }
        if (kind == Action.Kind.UPDATE_VOLUME_USER) {
            return updateUser(state, random);
        }
        VolumeRecord volume = SpecGenerator.pick(SpecGenerator.sorted(state, Kind.VOLUME), random);
        Node node = SpecGenerator.pick(SpecGenerator.sorted(state, Kind.NODE), random);
        if (volume == null || node == null) {
            return null;
        }
        UpdateVolume.Builder change = UpdateVolume.newBuilder().setName(volume.getName());
        return switch (kind) {
            case RELEASE_VOLUME ->
                command.setUpdateVolume(change.setRelease(UpdateVolume.Release.getDefaultInstance()));
            case ADOPT_VOLUME -> {
                String holder = SpecGenerator.pick(volumes.holders(volume.getName()), random);
                yield holder == null
                        ? null
                        : command.setUpdateVolume(
                                change.setAdopt(UpdateVolume.Adopt.newBuilder().setNodeId(holder)));
            }
            case MOVE_VOLUME -> command.setMoveVolume(move(volume, node, random));
            case BACK_UP_VOLUME ->
                command.setUpdateBackups(UpdateBackups.newBuilder().setBackUpVolume(volume.getName()));
            case RESTORE_VOLUME ->
                command.setUpdateBackups(UpdateBackups.newBuilder()
                        .setRestoreVolume(UpdateBackups.Restore.newBuilder()
                                .setVolume(volume.getName())
                                .setNodeId(
                                        random.nextBoolean()
                                                        || volume.getNodeId().isEmpty()
                                                ? node.getId()
                                                : volume.getNodeId())
                                .setSnapshot(
                                        volume.hasLastBackup()
                                                ? volume.getLastBackup().getSnapshot()
                                                : "0")));
            default -> throw new IllegalArgumentException(kind + " is not an operation on volumes");
        };
    }

    private static Command.@Nullable Builder updateUser(ClusterState state, Random random) {
        List<Service> users = SpecGenerator.sorted(state, Kind.VOLUME).stream()
                .filter(VolumeRecord::hasMove)
                .flatMap(volume -> state.tasksOfVolume(volume.getName()).stream())
                .map(task -> state.services().get(task.getServiceId()))
                .filter(Objects::nonNull)
                .sorted(Comparator.comparing(Service::getId))
                .toList();
        Service service = SpecGenerator.pick(users, random);
        if (service == null) {
            return null;
        }
        Command.Builder command = Command.newBuilder();
        ServiceSpec.Builder spec = command.getUpdateServiceBuilder()
                .setServiceId(service.getId())
                .setServiceVersion(service.getMeta().getVersion())
                .setSpec(service.getSpec())
                .getSpecBuilder();
        spec.getTaskBuilder().setForceUpdate(spec.getTask().getForceUpdate() + 1);
        if (spec.getTask().getContainer().getMountsCount() == 1 && random.nextBoolean()) {
            addMount(spec, "/data2", false, random);
        }
        return command;
    }

    private static MoveVolume.Builder move(VolumeRecord volume, Node target, Random random) {
        MoveVolume.Builder move = MoveVolume.newBuilder().setName(volume.getName());
        if (random.nextBoolean()) {
            move.setRetention(SpecGenerator.seconds(random.nextInt(10)));
        }
        return volume.hasMove() && random.nextInt(6) == 0 ? move.setCancel(true) : move.setTargetId(target.getId());
    }
}
