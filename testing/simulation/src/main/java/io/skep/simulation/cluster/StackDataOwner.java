package io.skep.simulation.cluster;

import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.common.volume.MountLabels;
import io.skep.control.data.DataRecords;
import io.skep.simulation.workload.Action;
import io.skep.simulation.workload.SpecGenerator;
import io.skep.simulation.workload.VolumeWorkload;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.ChangeStackUpdate;
import io.skep.wire.Command;
import io.skep.wire.DataUse;
import io.skep.wire.Mount;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackUpdate;
import io.skep.wire.StaleCopy;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeSurvey;
import java.util.List;
import java.util.Random;

/** The commands of {@link StackDataSimulation}, for a stack whose one service has one or two volumes. */
final class StackDataOwner {
    private static final String STACK = "shop";
    private static final String SERVICE = STACK + "_database";
    private static final String VOLUME = STACK + "_data";
    private static final int UPDATE_TIMEOUT_SECONDS = 20;

    private final StackDataCluster cluster;
    private final Random random;
    private int version;
    private boolean hasSecondVolume;
    private boolean keepsVolumes;

    StackDataOwner(StackDataCluster cluster, Random random) {
        this.cluster = cluster;
        this.random = random;
    }

    void doAnything() {
        switch (random.nextInt(20)) {
            case 0, 1, 2, 3, 4 -> onVolume(Action.Kind.MOVE_VOLUME);
            case 5, 6, 7 -> onVolume(Action.Kind.RESTORE_VOLUME);
            case 8, 9 -> onVolume(Action.Kind.BACK_UP_VOLUME);
            case 10 -> onVolume(random.nextBoolean() ? Action.Kind.RELEASE_VOLUME : Action.Kind.ADOPT_VOLUME);
            case 11, 12, 13 -> updateSafely();
            case 14 -> drain();
            case 15 -> remove();
            default -> {
                hasSecondVolume ^= random.nextBoolean();
                deploy();
            }
        }
    }

    /** Creates or updates the service. */
    void deploy() {
        Service service = cluster.state().services().byName(SERVICE);
        Command.Builder command = surveyed();
        if (service == null) {
            command.getCreateServiceBuilder().setSpec(nextSpec(false));
        } else {
            command.getUpdateServiceBuilder()
                    .setServiceId(service.getId())
                    .setServiceVersion(service.getMeta().getVersion())
                    .setSpec(nextSpec(false));
        }
        cluster.submit(command);
    }

    void remove() {
        Service service = cluster.state().services().byName(SERVICE);
        if (service != null) {
            Command.Builder command = Command.newBuilder();
            command.getRemoveServiceBuilder().setServiceId(service.getId());
            cluster.submit(command);
        }
    }

    private void updateSafely() {
        Command.Builder command = surveyed();
        command.getChangeStackUpdateBuilder()
                .setStack(STACK)
                .getStartBuilder()
                .addServices(nextSpec(random.nextBoolean()))
                .getTimeoutBuilder()
                .setSeconds(UPDATE_TIMEOUT_SECONDS);
        cluster.submit(command);
    }

    /** Returns a command with what the API learns from the nodes that it reaches. */
    private Command.Builder surveyed() {
        Command.Builder command = Command.newBuilder();
        VolumeSurvey.Builder survey = command.getVolumeSurveyBuilder();
        ClusterState state = cluster.state();
        for (Node node : SpecGenerator.sorted(state, Kind.NODE)) {
            if (!cluster.isReachable(node.getId())) {
                continue;
            }
            survey.addNodeIds(node.getId());
            for (String name : volumeNames()) {
                boolean exists = cluster.volumes.find(node.getId(), name) != null;
                if (exists && state.volumes().get(name) == null) {
                    survey.addCopiesBuilder().setName(name).setNodeId(node.getId());
                }
                survey.addRememberedBuilder()
                        .setPath(name)
                        .setNodeId(node.getId())
                        .setExists(exists);
            }
        }
        return command;
    }

    private List<String> volumeNames() {
        return hasSecondVolume ? List.of(VOLUME, STACK + "_files") : List.of(VOLUME);
    }

    /** From now on, deploys as {@code skep stack deploy} does, whose label pins the volumes. */
    void switchToSkep() {
        keepsVolumes = true;
    }

    /** Chooses to start without the data that a task waits for. */
    void release() {
        for (String name : volumeNames()) {
            Command.Builder command = Command.newBuilder();
            command.getUpdateVolumeBuilder().setName(name).getReleaseBuilder();
            cluster.submit(command);
        }
    }

    private ServiceSpec nextSpec(boolean broken) {
        ServiceSpec.Builder spec = ServiceSpec.newBuilder();
        spec.getAnnotationsBuilder().setName(SERVICE).putLabels(StackLabels.NAMESPACE, STACK);
        spec.getTaskBuilder()
                .getContainerBuilder()
                .setImage("app:" + version++ + (broken ? SafeUpdateSimulation.BROKEN : ""));
        spec.getAnnotationsBuilder().putLabels(SkepLabel.BACKUP.key(), version % 2 == 0 ? "stop" : "pause");
        if (keepsVolumes) {
            spec.getAnnotationsBuilder().putLabels(SkepLabel.VOLUMES.key(), MountLabels.KEEP);
        }
        for (String name : volumeNames()) {
            spec.getTaskBuilder()
                    .getContainerBuilder()
                    .addMountsBuilder()
                    .setType(Mount.Type.VOLUME)
                    .setSource(name)
                    .setTarget("/" + name);
        }
        return spec.build();
    }

    private void onVolume(Action.Kind kind) {
        Command.Builder command = VolumeWorkload.command(kind, cluster.state(), cluster.volumes, random);
        if (command != null) {
            cluster.submit(command);
        }
    }

    /** Starts a move to a worker, if one can take the volume. */
    void moveDatabase() {
        int first = random.nextInt(StackDataCluster.WORKERS.size());
        for (int i = 0; i < StackDataCluster.WORKERS.size(); i++) {
            Command.Builder command = Command.newBuilder();
            command.getMoveVolumeBuilder()
                    .setName(VOLUME)
                    .setTargetId(StackDataCluster.WORKERS.get((first + i) % StackDataCluster.WORKERS.size()));
            if (cluster.submit(command)) {
                return;
            }
        }
    }

    /** Returns the ID of the node with the service's data, or the empty string. */
    String databaseNode() {
        VolumeRecord volume = cluster.state().volumes().get(VOLUME);
        return volume != null
                ? volume.getNodeId()
                : DataRecords.latestCopies(cluster.state(), VOLUME).stream()
                        .map(DataUse::getNodeId)
                        .findFirst()
                        .orElse("");
    }

    void drain() {
        Node node = cluster.state().nodes().get(databaseNode());
        if (node != null) {
            setAvailability(node, Availability.DRAIN);
        }
    }

    private void setAvailability(Node node, Availability availability) {
        Command.Builder command = Command.newBuilder();
        command.getUpdateNodeBuilder()
                .setNodeId(node.getId())
                .setNodeVersion(node.getMeta().getVersion())
                .setSpec(node.getSpec().toBuilder().setAvailability(availability));
        cluster.submit(command);
    }

    /**
     * Undoes what would block later commands: drains, a waiting update, lost or ambiguous data, copies that never
     * expire, and a removal.
     */
    void tidyUp() {
        ClusterState state = cluster.state();
        SpecGenerator.sorted(state, Kind.NODE).stream()
                .filter(node -> node.getSpec().getAvailability() != Availability.ACTIVE)
                .forEach(node -> setAvailability(node, Availability.ACTIVE));
        if (state.stackUpdates().values().stream().anyMatch(update -> update.getPhase() == StackUpdate.Phase.WAITING)) {
            cluster.submit(Command.newBuilder()
                    .setChangeStackUpdate(ChangeStackUpdate.newBuilder()
                            .setStack(STACK)
                            .setCancel(ChangeStackUpdate.Cancel.getDefaultInstance())));
        }
        if (!databaseNode().isEmpty() && state.nodes().get(databaseNode()) == null) {
            release();
        }
        for (VolumeRecord volume : SpecGenerator.sorted(state, Kind.VOLUME)) {
            if (volume.getAmbiguous() && volume.getNodeId().isEmpty()) {
                onVolume(Action.Kind.ADOPT_VOLUME);
                continue;
            }
            for (StaleCopy copy : volume.getStaleCopiesList()) {
                Command.Builder command = Command.newBuilder();
                command.getUpdateVolumeBuilder()
                        .setName(volume.getName())
                        .getRemoveCopyBuilder()
                        .setNodeId(copy.getNodeId());
                if (!copy.hasExpiresAt() && cluster.submit(command)) {
                    cluster.volumes.delete(copy.getNodeId(), volume.getName());
                }
            }
        }
        deploy();
    }
}
