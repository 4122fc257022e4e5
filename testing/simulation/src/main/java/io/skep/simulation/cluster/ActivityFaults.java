package io.skep.simulation.cluster;

import io.skep.control.data.volume.Replicas;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.simulation.cluster.ActivityCluster.Host;
import io.skep.simulation.workload.SpecGenerator;
import io.skep.store.Kind;
import io.skep.wire.ReplicaPair;
import io.skep.wire.VolumeRecord;
import java.util.Random;
import java.util.stream.Stream;

/** The faults of {@link ActivitySimulation}: nodes lose power, disks and connections, and the leader changes. */
final class ActivityFaults {
    private final ActivityCluster cluster;
    private final Random random;

    ActivityFaults(ActivityCluster cluster, Random random) {
        this.cluster = cluster;
        this.random = random;
    }

    void injectOne() {
        Host host = SpecGenerator.pickOne(cluster.hosts, random);
        int turns = 1 + random.nextInt(20);
        VolumeRecord volume = SpecGenerator.pick(
                SpecGenerator.sorted(cluster.state(), Kind.VOLUME).stream()
                        .filter(each -> Replicas.isHolder(each, host.id))
                        .toList(),
                random);
        switch (random.nextInt(14)) {
            case 0, 1 -> powerOff(host, turns);
            case 2, 3 -> shutDown(host, turns);
            case 4 -> killDaemon(host, turns);
            case 5, 6 -> cutOff(host, turns);
            case 7, 8, 9 -> unlink(host, 1 + random.nextInt(6));
            case 10 -> isolate(host, turns);
            case 11 -> {
                cluster.loseLeader(1 + random.nextInt(8));
                if (volume != null && isStandby(host, volume) && turns % 2 == 0) {
                    crowd(host, volume, turns);
                }
            }
            case 12 -> {
                if (volume != null && isProtected(volume)) {
                    failDisk(host, volume, turns);
                }
            }
            default -> {
                // DRBD lets the primary continue without its handler, and the leader does not learn of it.
                if (volume != null && isStandby(host, volume)) {
                    shutDown(host, 1 + random.nextInt(3));
                    isolate(cluster.host(volume.getNodeId()), turns);
                }
            }
        }
    }

    /** Injects a fault that may outlast a lease. */
    void injectLong(Host host) {
        int turns = 10 + random.nextInt(40);
        switch (random.nextInt(8)) {
            case 0, 1 -> powerOff(host, turns);
            case 2, 3 -> isolate(host, turns);
            case 4 -> cutOff(host, turns);
            case 5 -> cluster.loseLeader(turns);
            case 6 -> killDaemon(host, turns);
            default -> {
                host.leases.giveUp();
                killDaemon(host, turns);
            }
        }
    }

    private void killDaemon(Host host, int turns) {
        log(host, "has no daemon", turns);
        host.tasks.stopDaemon();
        host.replicas.stopDaemon();
        host.leases.stopDaemon();
        host.daemonOffTurns = turns;
    }

    /** Only an administrator can help if the other replica is damaged too, or is being replaced. */
    private boolean isProtected(VolumeRecord volume) {
        ReplicaPair pair = Replicas.pair(volume);
        return pair.getStandbyEstablished()
                && !VolumeRecords.isMoving(volume)
                && volume.getReplication().getWanted()
                && !pair.hasStandbyUnfitSince()
                && Stream.of(volume.getNodeId(), pair.getStandbyId())
                        .map(id -> cluster.host(id).replicas.find(pair.getId()))
                        .allMatch(replica -> replica != null && replica.isLinked() && replica.isUpToDate());
    }

    private void crowd(Host host, VolumeRecord volume, int turns) {
        SimulatedReplica replica = host.replicas.find(Replicas.pair(volume).getId());
        if (replica != null && replica.isUpToDate()) {
            log(host, "lacks space for " + volume.getName(), turns);
            replica.crowd(turns);
        }
    }

    private void failDisk(Host host, VolumeRecord volume, int turns) {
        SimulatedReplica replica = host.replicas.find(Replicas.pair(volume).getId());
        if (replica == null) {
            return;
        }
        cluster.log(() -> host.id + " has a disk error in " + volume.getName());
        replica.failDisk();
        if (isStandby(host, volume) && random.nextBoolean()) {
            // Both daemons miss the error, so only the mark on the disk remembers it.
            cluster.writes.write();
            powerOff(host, 1);
            isolate(cluster.host(volume.getNodeId()), turns);
        }
    }

    private static boolean isStandby(Host host, VolumeRecord volume) {
        return Replicas.pair(volume).getStandbyId().equals(host.id);
    }

    private void cutOff(Host host, int turns) {
        log(host, "is cut off from the leader", turns);
        host.cutOffTurns = turns;
    }

    private void unlink(Host host, int turns) {
        log(host, "is cut off from its peers", turns);
        host.linkOffTurns = turns;
    }

    private void isolate(Host host, int turns) {
        cutOff(host, turns);
        unlink(host, turns);
    }

    private void shutDown(Host host, int turns) {
        cluster.log(() -> host.id + " shuts down");
        host.replicas.shutDown();
        powerOff(host, turns);
    }

    void powerOff(Host host, int turns) {
        log(host, "is off", turns);
        host.tasks.losePower();
        host.replicas.losePower();
        host.leases.stopDaemon();
        host.daemonOffTurns = turns;
    }

    private void log(Host host, String fault, int turns) {
        cluster.log(() -> host.id + " " + fault + " for " + turns + " s");
    }
}
