package io.skep.e2e.replica;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.UmlLab;
import io.skep.e2e.replica.ReplicaCluster.Pair;
import java.util.List;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;

/** The faults of {@link ReplicaCampaign}. */
final class ReplicaFaults {
    enum Fault {
        POWER_PRIMARY(true),
        POWER_STANDBY(false),
        POWER_BOTH(false),
        SHUTDOWN_PRIMARY(true),
        ISOLATE_PRIMARY(true),
        ISOLATE_STANDBY(false),
        /** The primary receives nothing from any node, and its own packets arrive. */
        DEAFEN_PRIMARY(true),
        DROP_TO_STANDBY(false),
        DROP_TO_PRIMARY(false),
        FREEZE_PRIMARY(true),
        FREEZE_STANDBY(false),
        FILL_PRIMARY(false),
        FILL_STANDBY(false),
        BREAK_PRIMARY_DISK(true),
        BREAK_STANDBY_DISK(false),
        KILL_PRIMARY_DAEMON(false),
        KILL_STANDBY_DAEMON(false),
        LOSE_QUORUM(false),
        PRESS_MEMORY(false);

        /** Whether the standby of a pair in sync must take over while the fault lasts. */
        final boolean failsOver;

        Fault(boolean failsOver) {
            this.failsOver = failsOver;
        }

        /** Whether a pair that was in sync must accept writes while the fault lasts. */
        boolean isSurvived() {
            return this != POWER_BOTH;
        }
    }

    private final ReplicaCluster cluster;
    private final UmlLab lab;

    ReplicaFaults(ReplicaCluster cluster) {
        this.cluster = cluster;
        this.lab = cluster.lab;
    }

    /** Injects a fault, and returns its repair. */
    Runnable inject(Fault fault, Pair pair) {
        int primary = pair.primary();
        int standby = pair.standby() == 0 ? primary % 3 + 1 : pair.standby();
        int third = 6 - primary - standby;
        return switch (fault) {
            case POWER_PRIMARY -> cutPower(primary);
            case POWER_STANDBY -> cutPower(standby);
            case POWER_BOTH -> cutPower(primary, standby);
            case SHUTDOWN_PRIMARY -> {
                cluster.stopDaemon(primary, "PWR");
                lab.shell(primary, "sync").expect();
                yield cutPower(primary);
            }
            case ISOLATE_PRIMARY -> isolate(primary);
            case ISOLATE_STANDBY -> isolate(standby);
            case DEAFEN_PRIMARY -> drop(primary, standby, third);
            case DROP_TO_STANDBY -> drop(standby, primary);
            case DROP_TO_PRIMARY -> drop(primary, standby);
            case FREEZE_PRIMARY -> control("freeze", "thaw", primary);
            case FREEZE_STANDBY -> control("freeze", "thaw", standby);
            case FILL_PRIMARY -> fillDisk(primary);
            case FILL_STANDBY -> fillDisk(standby);
            case BREAK_PRIMARY_DISK -> breakDisk(primary);
            case BREAK_STANDBY_DISK -> breakDisk(standby);
            case KILL_PRIMARY_DAEMON -> killDaemons(primary);
            case KILL_STANDBY_DAEMON -> killDaemons(standby);
            case LOSE_QUORUM -> killDaemons(primary, third);
            case PRESS_MEMORY -> pressMemory(primary, standby);
        };
    }

    private Runnable cutPower(int... guests) {
        each(guests, guest -> lab.control("poweroff", guest));
        return () -> each(guests, guest -> lab.control("poweron", guest));
    }

    private Runnable control(String command, String repair, int guest) {
        lab.control(command, guest);
        return () -> lab.control(repair, guest);
    }

    /** Unlike the lab's partition, this leaves the clients connected to both sides. */
    private Runnable isolate(int guest) {
        List<Runnable> repairs = ReplicaCluster.GUESTS.stream()
                .map(each -> each == guest ? drop(each, guest % 3 + 1, (guest + 1) % 3 + 1) : drop(each, guest))
                .toList();
        return () -> repairs.forEach(Runnable::run);
    }

    private Runnable drop(int receiver, int... senders) {
        String addresses =
                String.join(",", IntStream.of(senders).mapToObj(lab::address).toList());
        return change(
                "nft 'table ip fault { chain in { type filter hook prerouting priority -500; ip saddr {" + addresses
                        + "} drop; }; }'",
                "nft delete table ip fault",
                receiver);
    }

    private Runnable fillDisk(int guest) {
        return change(
                "fallocate -l $(df -B1 --output=avail /var/lib | awk 'NR == 2 { print $1 - 8e6 }' OFMT=%.0f) /var/lib/filler;"
                        + " ! cat /dev/zero >/var/lib/filler.rest",
                "rm /var/lib/filler*", guest);
    }

    /** Each write of a loop device to an immutable file fails. */
    private Runnable breakDisk(int guest) {
        String files = "/var/lib/skep/engine/volumes/.replicas/*/data.img";
        return change(
                "shopt -s nullglob; for file in " + files + "; do chattr +i $file; done",
                "shopt -s nullglob; for file in " + files + "; do chattr -i $file; done",
                guest);
    }

    private Runnable killDaemons(int... guests) {
        each(guests, guest -> cluster.stopDaemon(guest, "KILL"));
        return () -> each(guests, cluster::startDaemon);
    }

    /** Leaves little memory for the page cache, and then dirties more than that in each mounted replica. */
    private Runnable pressMemory(int... guests) {
        return change("""
                mkdir -p /run/pressure; mount -t tmpfs -o size=100% tmpfs /run/pressure
                fallocate -l $(awk '/MemAvailable/ { print $2 - 260000 }' /proc/meminfo)K /run/pressure/filler
                for data in $(findmnt -rno TARGET,SOURCE | awk '/.mount .dev.drbd/ { print $1 }'); do
                  for round in 1 2 3; do head -c 30M /dev/zero >$data/pressure || true; done
                  rm -f $data/pressure
                done
                """, "umount /run/pressure", guests);
    }

    private Runnable change(String lines, String repair, int... guests) {
        each(guests, guest -> lab.shell(guest, lines).expect());
        return () -> each(guests, guest -> lab.shell(guest, repair).expect());
    }

    /** Lets a standby fall behind, and returns while it catches up. */
    void beginResync(Pair pair) {
        Runnable reconnect = change(
                "nft 'table ip lag { chain in { type filter hook input priority -500; tcp dport 7800-7899 drop;"
                        + " tcp sport 7800-7899 drop; }; }'",
                "nft delete table ip lag",
                pair.standby());
        lab.shell(pair.primary(), """
                for data in $(findmnt -rno TARGET,SOURCE | awk '/.mount .dev.drbd/ { print $1 }'); do
                  head -c 12M /dev/zero >$data/lag; sync $data/lag; rm $data/lag
                done
                """).expect();
        setResyncRate("250k");
        reconnect.run();
        Await.untilSucceeds(() -> lab.shell(pair.standby(), "grep -q SyncTarget /proc/drbd"));
    }

    void restoreResyncRate() {
        setResyncRate("40M");
    }

    /** Each node takes the rate of its peer when they connect. A replica without a disk has none. */
    private void setResyncRate(String rate) {
        for (int guest : ReplicaCluster.GUESTS) {
            lab.shell(
                            guest,
                            "for minor in $(grep -oP '^ *\\K[0-9]+(?=: cs:)' /proc/drbd); do"
                                    + " drbdsetup-84 disk-options $minor --resync-rate=" + rate + " || true; done")
                    .expect();
        }
    }

    private static void each(int[] guests, IntConsumer action) {
        IntStream.of(guests).forEach(action);
    }
}
