package io.skep.simulation.cluster;

import io.skep.manager.dispatcher.VolumeLeaseService;
import io.skep.simulation.environment.SimulatedVolumes;
import io.skep.simulation.invariants.VolumePredicates;
import io.skep.wire.PeriodicOrder;
import io.skep.wire.PeriodicReport;
import io.skep.wire.SourceStanding;
import io.skep.wire.Task;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeReport;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** A model of a node's {@code SourceLeases} and {@code LeaseGuard}. The managers' responses are the real ones. */
final class HostCopyLeases {
    private static final Duration LEASE = Duration.ofSeconds(12);
    private static final Duration TAKEOVER_DELAY = LEASE.plusSeconds(4);

    /** Data that has been sent. Its writers need a lease if it has a guard. */
    private record Source(String mount, String setId, String guardId) {
        Source released() {
            return new Source(mount, setId, "");
        }
    }

    private final ActivityCluster cluster;
    private final ActivityCluster.Host host;

    // These outlive the daemon.
    private final Map<String, Source> sources = new TreeMap<>();
    private final Map<String, Instant> leaseEnds = new HashMap<>();
    private final Map<String, Long> fencedEpochs = new HashMap<>();

    private final Map<String, String> lastTargets = new HashMap<>();
    private final Map<String, Instant> fencingSince = new HashMap<>();
    private List<VolumeOperation> holds = List.of();
    private List<VolumeOperation> grants = List.of();

    HostCopyLeases(ActivityCluster cluster, ActivityCluster.Host host) {
        this.cluster = cluster;
        this.host = host;
    }

    boolean isFrozen(String mount) {
        return sources.values().stream()
                .anyMatch(source -> source.mount.equals(mount)
                        && !source.guardId.isEmpty()
                        && cluster.now().isAfter(leaseEnds.getOrDefault(source.setId, Instant.MIN)));
    }

    void beforePass(VolumeOperation send) {
        String setId = send.getPeriodic().getSetId();
        lastTargets.put(setId, send.getPeriodic().getPeerId());
        send.getVolumesList()
                .forEach(claim ->
                        sources.putIfAbsent(claim.getName(), new Source(SimulatedVolumes.source(claim), setId, "")));
    }

    boolean admits(Task task) {
        return task.getVolumeClaimsList().stream()
                .map(VolumeClaim::getName)
                .filter(sources::containsKey)
                .allMatch(this::mayWrite);
    }

    void work(List<VolumeOperation> operations) {
        holds = withRole(operations, PeriodicOrder.Role.HOLD_LEASE).stream()
                .filter(hold -> hold.getPeriodic().getLeased()
                        || askGuard(
                                hold.getPeriodic().getPeerId(),
                                hold.getPeriodic().getSetId()))
                .toList();
        grants = withRole(operations, PeriodicOrder.Role.GRANT_LEASE);
        if (host.reachesLeader()) {
            renew();
            holds.forEach(this::confirm);
        } else {
            for (Source source : sources.values()) {
                if (!source.guardId.isEmpty()
                        && lastTargets
                                .getOrDefault(source.setId, source.guardId)
                                .equals(source.guardId)
                        && askGuard(source.guardId, source.setId)) {
                    leaseEnds.put(source.setId, cluster.now().plus(LEASE));
                }
            }
        }
        grants.stream().filter(grant -> grant.getPeriodic().getFence()).forEach(this::fence);
    }

    private static List<VolumeOperation> withRole(List<VolumeOperation> operations, PeriodicOrder.Role role) {
        return operations.stream()
                .filter(operation -> operation.getPeriodic().getRole() == role)
                .toList();
    }

    private SourceStanding standing(String name) {
        return VolumeLeaseService.standing(cluster.state().volumes().get(name), host.id);
    }

    private boolean mayWrite(String name) {
        return standing(name) != SourceStanding.SOURCE_WITHHELD && standing(name) != SourceStanding.SOURCE_DEPOSED;
    }

    private void renew() {
        for (VolumeOperation hold : holds) {
            hold.getVolumesList().stream()
                    .filter(claim -> standing(claim.getName()) == SourceStanding.SOURCE_LEASED)
                    .forEach(claim -> sources.put(claim.getName(), leased(hold, claim)));
        }
        Map<String, Boolean> granted = new TreeMap<>();
        new TreeMap<>(sources).forEach((name, source) -> {
            boolean leased = !source.guardId.isEmpty();
            if (leased) {
                granted.merge(source.setId, mayWrite(name), Boolean::logicalAnd);
            }
            if (standing(name) == SourceStanding.SOURCE_UNCOPIED) {
                sources.remove(name);
            } else if (standing(name) == SourceStanding.SOURCE_UNGUARDED) {
                sources.put(name, source.released());
            } else if (standing(name) == SourceStanding.SOURCE_DEPOSED && leased) {
                killWriters(name, source.mount);
            }
        });
        granted.values().removeIf(all -> !all);
        granted.keySet().forEach(setId -> leaseEnds.put(setId, cluster.now().plus(LEASE)));
    }

    private static Source leased(VolumeOperation hold, VolumeClaim claim) {
        return new Source(
                SimulatedVolumes.source(claim),
                hold.getPeriodic().getSetId(),
                hold.getPeriodic().getPeerId());
    }

    private void confirm(VolumeOperation hold) {
        if (!hold.getPeriodic().getLeased()
                && hold.getVolumesList().stream()
                        .allMatch(claim -> leased(hold, claim).equals(sources.get(claim.getName())))) {
            var _ = report(hold, PeriodicReport.Event.LEASED);
        }
    }

    void killWriters(String name, String mount) {
        host.tasks.kill(task -> VolumePredicates.mounted(task).contains(mount));
        release(name);
    }

    private void release(String name) {
        sources.computeIfPresent(name, (_, source) -> source.released());
    }

    private boolean askGuard(String guardId, String setId) {
        ActivityCluster.Host guard = cluster.host(guardId);
        return host.linkOffTurns + guard.linkOffTurns == 0
                && guard.leases.grants.stream()
                        .map(VolumeOperation::getPeriodic)
                        .anyMatch(order -> order.getSetId().equals(setId)
                                && order.getPeerId().equals(host.id)
                                && !order.getFence()
                                && order.getEpoch() > guard.leases.fencedEpochs.getOrDefault(setId, -1L));
    }

    private void fence(VolumeOperation grant) {
        PeriodicOrder order = grant.getPeriodic();
        Instant since = fencingSince.computeIfAbsent(grant.getId() + order.getEpoch(), _ -> cluster.now());
        if (!order.getLeased() || !cluster.now().isBefore(since.plus(TAKEOVER_DELAY))) {
            fencedEpochs.put(order.getSetId(), order.getEpoch());
            var _ = report(grant, PeriodicReport.Event.FENCED);
        }
    }

    /** What a daemon does before an orderly stop. */
    void giveUp() {
        for (VolumeOperation hold : holds) {
            if (report(hold, PeriodicReport.Event.UNLEASED)) {
                hold.getVolumesList().forEach(claim -> release(claim.getName()));
            }
        }
    }

    void stopDaemon() {
        holds = List.of();
        grants = List.of();
        lastTargets.clear();
        fencingSince.clear();
    }

    private boolean report(VolumeOperation operation, PeriodicReport.Event event) {
        VolumeReport.Builder report = VolumeReport.newBuilder().setState(VolumeReport.State.READY);
        report.getPeriodicBuilder()
                .setEvent(event)
                .setEpoch(operation.getPeriodic().getEpoch());
        return cluster.send(host, StackDataHost.reportOn(operation, report));
    }
}
