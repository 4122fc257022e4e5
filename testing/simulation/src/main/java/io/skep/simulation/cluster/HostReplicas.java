package io.skep.simulation.cluster;

import io.skep.agent.volume.ReplicaController;
import io.skep.simulation.environment.SimulatedVolumes;
import io.skep.simulation.environment.SimulatedVolumes.Content;
import io.skep.simulation.invariants.VolumeObserver;
import io.skep.simulation.invariants.VolumePredicates;
import io.skep.wire.Command;
import io.skep.wire.ReplicaOrder;
import io.skep.wire.ReplicaOrder.Role;
import io.skep.wire.ReplicaPair;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeReport;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Instant;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The replicas of one node: the production {@link ReplicaController} for each, and a model of their conversions. */
final class HostReplicas {
    private record Controlled(ReplicaController controller, ReplicaOrder order) {}

    private final StackDataHost host;
    private final SimulatedVolumes volumes;
    private final VolumeObserver containers;
    private final Predicate<Command> leader;
    private final Runnable meanwhile;

    /** By the ID of their pair. */
    private final Map<String, SimulatedReplica> replicas = new TreeMap<>();

    /** The directories that were made from replicas, by the ID and the epoch of their pair. */
    private final Map<String, Content> exports = new HashMap<>();

    // By the ID of their operation.
    private final Set<String> confirmed = new HashSet<>();
    private final Map<String, Controlled> controllers = new TreeMap<>();

    private int seedRequests;

    HostReplicas(
            StackDataHost host,
            SimulatedVolumes volumes,
            VolumeObserver containers,
            Predicate<Command> leader,
            Runnable meanwhile) {
        this.host = host;
        this.volumes = volumes;
        this.containers = containers;
        this.leader = leader;
        this.meanwhile = meanwhile;
    }

    Collection<SimulatedReplica> all() {
        return replicas.values();
    }

    @Nullable
    SimulatedReplica find(String pairId) {
        return replicas.get(pairId);
    }

    void stopDaemon() {
        confirmed.clear();
        controllers.clear();
    }

    void losePower() {
        stopDaemon();
        all().forEach(SimulatedReplica::losePower);
    }

    void shutDown() {
        try {
            for (Controlled each : controllers.values()) {
                each.controller().shutDown(each.order());
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Takes one step in each operation on a replica. */
    void work(List<VolumeOperation> assigned, Instant now) {
        List<VolumeOperation> operations =
                assigned.stream().filter(VolumeOperation::hasReplica).toList();
        confirmed.retainAll(operations.stream().map(VolumeOperation::getId).toList());
        controllers.keySet().retainAll(confirmed);
        for (VolumeOperation operation : operations) {
            if (confirmed.contains(operation.getId()) || report(operation, VolumeReport.State.RUNNING)) {
                confirmed.add(operation.getId());
                switch (operation.getReplica().getRole()) {
                    case PRIMARY, STANDBY -> control(operation, now);
                    case CONVERT, REVERT -> {
                        var _ = report(operation, convert(operation));
                    }
                    case DELETE, KEEP, INSTALL, UNRECOGNIZED -> retire(operation);
                }
            }
        }
    }

    private SimulatedReplica open(VolumeOperation operation) {
        String name = operation.getVolumes(0).getName();
        return replicas.computeIfAbsent(
                operation.getReplica().getPair().getId(),
                id -> new SimulatedReplica(
                        id,
                        operation.getReplica().getPair().getSparse() ? newSeedRequest() : 0,
                        (replica, mounted) -> onMount(name, replica, mounted),
                        meanwhile));
    }

    private long newSeedRequest() {
        return ((long) host.id.hashCode() << 32) + ++seedRequests;
    }

    private void onMount(String name, SimulatedReplica replica, boolean mounted) {
        if (mounted) {
            volumes.put(host.id, name, replica);
        } else if (replica.equals(volumes.find(host.id, name))) {
            host.kill(task -> VolumePredicates.mounted(task).contains(name));
            volumes.delete(host.id, name);
        }
    }

    private void control(VolumeOperation operation, Instant now) {
        Controlled known = controllers.get(operation.getId());
        ReplicaController controller = known == null ? newController(operation) : known.controller();
        controllers.put(operation.getId(), new Controlled(controller, operation.getReplica()));
        controller.step(operation.getReplica(), now);
    }

    private ReplicaController newController(VolumeOperation operation) {
        return new ReplicaController(
                open(operation),
                (seen, error) -> leader.test(StackDataHost.reportOn(
                        operation,
                        VolumeReport.newBuilder()
                                .setState(VolumeReport.State.READY)
                                .setReplica(seen)
                                .setError(error))),
                operation.getVolumes(0).getGeneration());
    }

    /** Copies when it is told to, and only once, so that a wrong order of steps shows as lost data. */
    private VolumeReport.State convert(VolumeOperation operation) {
        ReplicaPair pair = operation.getReplica().getPair();
        VolumeClaim claim = operation.getVolumes(0);
        boolean reverts = operation.getReplica().getRole() == Role.REVERT;
        SimulatedReplica replica = open(operation);
        SimulatedVolumes.Copy source = volumes.find(host.id, claim.getName());
        if (reverts ? exports.containsKey(exportName(pair)) : replica.isCreated()) {
            return VolumeReport.State.SUCCEEDED;
        } else if (reverts && replica.isBlocked()) {
            return VolumeReport.State.RUNNING;
        } else if (source == null
                ? claim.getData() != VolumeRecord.Data.NEW
                : !source.replicaId().equals(claim.getReplicaId())) {
            return VolumeReport.State.FAILED;
        } else if (!pair.getLast()) {
            return VolumeReport.State.READY;
        } else if (containers.isWritten(host.id, claim.getName())) {
            return VolumeReport.State.FAILED;
        }
        SimulatedVolumes.Copy copy = volumes.open(host.id, claim.getName());
        copy.mark(claim);
        if (reverts) {
            exports.put(exportName(pair), copy.content());
        } else {
            replica.format(copy.content());
        }
        return VolumeReport.State.RUNNING;
    }

    private static String exportName(ReplicaPair pair) {
        return pair.getId() + "/" + pair.getEpoch();
    }

    private void retire(VolumeOperation operation) {
        ReplicaOrder order = operation.getReplica();
        String name = operation.getVolumes(0).getName();
        open(operation).down();
        Content exported = order.getRole() == Role.INSTALL ? exports.remove(exportName(order.getPair())) : null;
        if (exported != null) {
            volumes.open(host.id, name).store(exported);
        }
        if (order.getRole() != Role.KEEP) {
            replicas.remove(order.getPair().getId());
            var _ = report(operation, VolumeReport.State.SUCCEEDED);
        }
    }

    private boolean report(VolumeOperation operation, VolumeReport.State state) {
        return leader.test(
                StackDataHost.reportOn(operation, VolumeReport.newBuilder().setState(state)));
    }
}
