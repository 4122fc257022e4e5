package io.skep.simulation.cluster;

import io.skep.control.data.activity.Activities;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.activity.ActivityKind;
import io.skep.control.data.activity.ActivityLeases;
import io.skep.control.data.backup.VolumeJobs;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.Replicas;
import io.skep.control.model.StackUpdates;
import io.skep.simulation.invariants.AcknowledgedWrites;
import io.skep.simulation.invariants.ActivityRules;
import io.skep.simulation.workload.SpecGenerator;
import io.skep.store.Kind;
import io.skep.wire.ChangeActivity;
import io.skep.wire.ChangeServiceState;
import io.skep.wire.Command;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.RetiredReplica;
import io.skep.wire.Service;
import io.skep.wire.StaleCopy;
import io.skep.wire.UpdateVolume;
import io.skep.wire.VolumeRecord;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** The commands of {@link ActivitySimulation}. */
final class ActivityOwner {
    /** A command that is still in progress. */
    interface Client {
        /** Takes a turn, and returns whether the command has ended. */
        boolean advance();
    }

    /** An operation was requested while another was running on its data or its stack. */
    record Pair(ActivityKind running, ActivityKind requested) {}

    final Set<Pair> pairs = new HashSet<>();

    private final ActivityCluster cluster;
    private final ActivityStack stack;
    private final Random random;
    private final List<Client> clients = new ArrayList<>();

    private int renames;

    /** The database's volumes may be on different nodes: one was restored elsewhere, or no service connected them. */
    private boolean maySplit;

    ActivityOwner(ActivityCluster cluster, ActivityStack stack, Random random) {
        this.cluster = cluster;
        this.stack = stack;
        this.random = random;
    }

    void advance() {
        stack.followRenames();
        if (!strays().isEmpty() && maySplit) {
            excuse(ActivityKind.DEPLOYMENT);
            excuse(ActivityKind.SAFE_UPDATE);
        }

        // A running service does not stay for the data of a stopped one.
        maySplit |= !stack.isDeployed()
                || (isStopped(ActivityStack.DATABASE) && stack.services().size() > 1);
        if (maySplit) {
            // The next deployment may connect a moving volume to another, which the move has left behind.
            excuse(ActivityKind.MOVE);
        }
        for (Client client : List.copyOf(clients)) {
            if (client.advance()) {
                clients.remove(client);
            }
        }
    }

    /** Returns the database's volumes that are not on the node of its first one. */
    private List<VolumeRecord> strays() {
        return stack.volumes(ActivityStack.DATABASE).stream()
                .filter(volume ->
                        !volume.getNodeId().isEmpty() && !volume.getNodeId().equals(databaseNode()))
                .toList();
    }

    String databaseNode() {
        return stack.volumes(ActivityStack.DATABASE).stream()
                .map(VolumeRecord::getNodeId)
                .filter(id -> !id.isEmpty())
                .findFirst()
                .orElse("");
    }

    void onRecovery() {
        maySplit = false;
    }

    boolean isIdle() {
        return clients.isEmpty();
    }

    /** Ends a command without a word to the leader. */
    void loseClient() {
        clients.remove(SpecGenerator.pick(clients, random));
    }

    void doAnything() {
        String service = random.nextBoolean()
                ? ActivityStack.DATABASE
                : SpecGenerator.pickOne(List.copyOf(stack.services()), random);
        VolumeRecord volume = SpecGenerator.pick(stack.volumes(service), random);
        if (volume == null) {
            return;
        }
        switch (random.nextInt(20)) {
            case 0 -> setStopped(service, !isStopped(service));
            case 1 -> drain(volume.getNodeId());
            case 2, 3 -> rollBackData();
            case 4 -> cancel();
            case 5 -> request(ActivityKind.MOVE, service, volume);
            case 6 -> request(ActivityKind.SAFE_UPDATE, service, volume);
            default -> request(SpecGenerator.pickOne(List.of(ActivityKind.values()), random), service, volume);
        }
    }

    /** Requests an operation on a service or on one of its volumes. */
    void request(ActivityKind kind, String service, VolumeRecord volume) {
        Activity request = Activity.of(kind, volume.getName());
        cluster.activities.running().stream()
                .filter(other -> other.kind() == ActivityKind.DEPLOYMENT
                        || ActivityRules.shareData(cluster.state(), request, other))
                .forEach(other -> pairs.add(new Pair(other.kind(), kind)));
        ApiVolumeWork work = new ApiVolumeWork(cluster, volume.getName());
        Runnable command = switch (kind) {
            case MOVE -> () -> move(volume, otherNode(volume));
            case RENAME -> () -> rename(request, volume);
            case BACKUP -> () -> backUp(volume);
            case RESTORE -> () -> restore(request, volume);
            case FILE_RESTORE -> () -> lease(request, false, _ -> work.restoreFile());
            case IMPORT -> () -> lease(request, true, work::replace);
            case EXPORT -> () -> lease(request, random.nextBoolean(), _ -> work.export());
            case CONVERSION -> () -> convert(service, volume);
            case SAFE_UPDATE -> () -> deploy(true, random.nextInt(3) == 0);
            case RUN -> () -> run(service);
            case REMOVAL ->
                () -> {
                    removeServices();
                    lease(request, false, work::remove);
                };
            case DEPLOYMENT -> () -> deploy(false, false);
        };
        command.run();
    }

    private String otherNode(VolumeRecord volume) {
        return SpecGenerator.pickOne(
                ActivityCluster.NODES.stream()
                        .filter(id -> !id.equals(volume.getNodeId()))
                        .toList(),
                random);
    }

    private void move(VolumeRecord volume, String targetId) {
        Command.Builder command = Command.newBuilder();
        command.getMoveVolumeBuilder()
                .setName(volume.getName())
                .setTargetId(targetId)
                .getRetentionBuilder()
                .setSeconds(random.nextInt(60));
        if (!cluster.hasDamagedPrimary()) {
            cluster.submit(command);
        }
    }

    private void rename(Activity request, VolumeRecord volume) {
        Command.Builder command = Command.newBuilder();
        command.getUpdateVolumeBuilder()
                .setName(volume.getName())
                .getRenameBuilder()
                .setFrom(volume.getName())
                .setTo(AcknowledgedWrites.firstName(volume.getName()) + AcknowledgedWrites.RENAMED + ++renames);
        submitForOwner(request, nodeId -> {
            command.getUpdateVolumeBuilder().getRenameBuilder().setNodeId(nodeId);
            return command;
        });
    }

    /** Sends a command that names the volume's node, which is known only when its turn has come. */
    private void submitForOwner(Activity request, Function<String, Command.Builder> command) {
        Predicate<String> attempt = leaseId -> {
            VolumeRecord volume = cluster.state().volumes().get(request.data().getFirst());
            return volume == null
                    || volume.getData() == VolumeRecord.Data.NEW
                    || cluster.submit(command.apply(volume.getNodeId()).setActivityId(leaseId)) != null;
        };
        if (!attempt.test("")) {
            queue(request, 0, false, leaseId -> {
                var _ = attempt.test(leaseId);
                return null;
            });
        }
    }

    private void backUp(VolumeRecord volume) {
        Command.Builder command = Command.newBuilder();
        command.getUpdateBackupsBuilder().setBackUpVolume(volume.getName());
        submitInTurn(VolumeJobs.backupRequest(cluster.state(), volume.getName()), command, _ -> {});
    }

    private void restore(Activity request, VolumeRecord volume) {
        boolean elsewhere = random.nextInt(4) == 0;
        maySplit |= elsewhere;
        Command.Builder command = Command.newBuilder();
        command.getUpdateBackupsBuilder()
                .getRestoreVolumeBuilder()
                .setVolume(volume.getName())
                .setSnapshot(volume.hasLastBackup() ? volume.getLastBackup().getSnapshot() : "0");
        submitForOwner(request, nodeId -> {
            command.getUpdateBackupsBuilder()
                    .getRestoreVolumeBuilder()
                    .setNodeId(elsewhere ? otherNode(volume) : nodeId);
            return command;
        });
    }

    private void convert(String service, VolumeRecord volume) {
        if (cluster.hasDamagedPrimary()) {
            return;
        }
        for (VolumeRecord each : random.nextInt(4) == 0 ? List.of(volume) : stack.volumes(service)) {
            replicate(each, !volume.getReplication().getWanted());
        }
    }

    private void replicate(VolumeRecord volume, boolean wanted) {
        cluster.submit(Command.newBuilder()
                .setUpdateVolume(
                        UpdateVolume.newBuilder().setName(volume.getName()).setReplicate(wanted)));
    }

    private void deploy(boolean safe, boolean broken) {
        String id = cluster.submit(stack.deployment(safe, broken));
        if (id != null && broken) {
            cluster.activities.excuse(id);
        }
    }

    private void rollBackData() {
        Command.Builder command = Command.newBuilder();
        command.getChangeStackUpdateBuilder()
                .setStack(ActivityStack.NAME)
                .getRollBackBuilder()
                .getTimeoutBuilder()
                .setSeconds(60);
        cluster.submit(command);
    }

    private void run(String name) {
        Service service = cluster.state().services().byName(name);
        if (service != null) {
            Command.Builder command = Command.newBuilder();
            command.getChangeOneOffTaskBuilder().setServiceId(service.getId()).getCreateBuilder();
            submitInTurn(
                    Activity.ofStack(ActivityKind.RUN, ActivityStack.NAME, stack.sources(name)),
                    command,
                    id -> clients.add(new RunRequest(cluster, id, 1 + random.nextInt(10))));
        }
    }

    private void removeServices() {
        excuse(ActivityKind.RUN);
        for (Service service : SpecGenerator.sorted(cluster.state(), Kind.SERVICE)) {
            Command.Builder command = Command.newBuilder();
            command.getRemoveServiceBuilder().setServiceId(service.getId());
            cluster.submit(command);
        }
    }

    private void excuse(ActivityKind kind) {
        new Activities(cluster.state())
                .all().stream()
                        .filter(activity -> activity.kind() == kind)
                        .forEach(activity -> cluster.activities.excuse(activity.id()));
    }

    private void submitInTurn(Activity request, Command.Builder command, Consumer<String> onStart) {
        Optional.ofNullable(cluster.submit(command))
                .ifPresentOrElse(
                        onStart,
                        () -> queue(request, 0, false, leaseId -> {
                            Optional.ofNullable(cluster.submit(command.setActivityId(leaseId)))
                                    .ifPresent(onStart);
                            return null;
                        }));
    }

    private void lease(Activity request, boolean holds, LeasedRequest.Work work) {
        queue(request.stoppingTasks(holds), 2 + random.nextInt(8), holds, work);
    }

    private void queue(Activity request, int turns, boolean holds, LeasedRequest.Work work) {
        String id = cluster.submit(Command.newBuilder()
                .setChangeActivity(ChangeActivity.newBuilder().setBegin(ActivityLeases.request(request))));
        if (id != null) {
            clients.add(new LeasedRequest(cluster, request.withId(id), turns, holds, work));
        }
    }

    private void cancel() {
        Activity activity = SpecGenerator.pick(new Activities(cluster.state()).all(), random);
        if (activity == null) {
            return;
        }
        Command.Builder command = Command.newBuilder();
        switch (activity.kind()) {
            case MOVE ->
                command.getMoveVolumeBuilder()
                        .setName(activity.data().getFirst())
                        .setCancel(true);
            case BACKUP ->
                command.getUpdateBackupsBuilder().setCancel(activity.data().getFirst());
            case SAFE_UPDATE, DEPLOYMENT ->
                command.getChangeStackUpdateBuilder()
                        .setStack(ActivityStack.NAME)
                        .getCancelBuilder();
            case RENAME, RESTORE, FILE_RESTORE, IMPORT, EXPORT, CONVERSION, RUN, REMOVAL ->
                command.getChangeActivityBuilder().setEnd(activity.id());
        }
        excuse(activity.kind());
        cluster.submit(command);
    }

    private void setStopped(String name, boolean stop) {
        Service service = cluster.state().services().byName(name);
        if (service != null) {
            cluster.submit(Command.newBuilder()
                    .setChangeServiceState(ChangeServiceState.newBuilder()
                            .setServiceId(service.getId())
                            .setAction(stop ? ChangeServiceState.Action.STOP : ChangeServiceState.Action.START)));
        }
    }

    /** A drain evicts the commands on its node, and ends the moves to it. */
    private void drain(String nodeId) {
        if (cluster.hasDamagedPrimary()) {
            return;
        }
        SpecGenerator.sorted(cluster.state(), Kind.VOLUME).stream()
                .map(VolumeRecord::getMove)
                .filter(move -> move.getTargetId().equals(nodeId))
                .forEach(move -> cluster.activities.excuse(move.getId()));
        excuse(ActivityKind.RUN);
        setAvailability(nodeId, Availability.DRAIN);
    }

    private void setAvailability(String nodeId, Availability availability) {
        Node node = cluster.state().nodes().get(nodeId);
        if (node != null && node.getSpec().getAvailability() != availability) {
            Command.Builder command = Command.newBuilder();
            command.getUpdateNodeBuilder()
                    .setNodeId(nodeId)
                    .setNodeVersion(node.getMeta().getVersion())
                    .setSpec(node.getSpec().toBuilder().setAvailability(availability));
            cluster.submit(command);
        }
    }

    /**
     * Takes back its drains, stops and removals, deploys new names, and retries failed conversions. It cancels nothing.
     */
    void tidyUp() {
        ActivityCluster.NODES.forEach(id -> setAvailability(id, Availability.ACTIVE));
        for (VolumeRecord volume : SpecGenerator.sorted(cluster.state(), Kind.VOLUME)) {
            if (volume.getReplication().hasFailedAt()) {
                replicate(volume, volume.getReplication().getWanted());
            }
            Stream.concat(
                            volume.getStaleCopiesList().stream()
                                    .filter(copy -> !copy.hasExpiresAt())
                                    .map(StaleCopy::getNodeId),
                            Replicas.kept(volume).stream().map(RetiredReplica::getNodeId))
                    // Periodic copies must cope with the old data that they leave.
                    .filter(nodeId -> !PeriodicCopies.isWanted(volume)
                            && cluster.isHealed()
                            && new Activities(cluster.state())
                                    .on(volume.getName())
                                    .isEmpty())
                    .forEach(nodeId -> removeCopy(volume, nodeId));
        }
        if (maySplit
                && new Activities(cluster.state()).all().stream().noneMatch(each -> each.kind() == ActivityKind.MOVE)) {
            strays().forEach(volume -> move(volume, databaseNode()));
        }
        if (isIdle() && !StackUpdates.isActive(cluster.state(), ActivityStack.NAME)) {
            if (stack.isDeployed()) {
                stack.services().stream().filter(this::isStopped).forEach(service -> setStopped(service, false));
            } else {
                deploy(false, false);
            }
        }
    }

    private boolean isStopped(String name) {
        Service service = cluster.state().services().byName(name);
        return service != null && service.getStopped();
    }

    private void removeCopy(VolumeRecord volume, String nodeId) {
        Command.Builder command = Command.newBuilder();
        command.getUpdateVolumeBuilder()
                .setName(volume.getName())
                .getRemoveCopyBuilder()
                .setNodeId(nodeId);
        if (cluster.submit(command) != null && !nodeId.equals(volume.getNodeId())) {
            cluster.volumes.delete(nodeId, volume.getName());
            cluster.periodic.onCopyRemoval(nodeId, volume);
        }
    }
}
