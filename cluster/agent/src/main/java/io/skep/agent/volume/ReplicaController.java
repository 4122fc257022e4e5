package io.skep.agent.volume;

import io.skep.agent.exec.ReplicaDevice;
import io.skep.agent.exec.ReplicaDevice.Disk;
import io.skep.agent.exec.ReplicaDevice.Link;
import io.skep.agent.exec.ReplicaDevice.Peer;
import io.skep.agent.exec.ReplicaDevice.Status;
import io.skep.wire.ReplicaHealth;
import io.skep.wire.ReplicaOrder;
import io.skep.wire.ReplicaPair;
import io.skep.wire.ReplicaPair.State;
import io.skep.wire.ReplicaRepair;
import io.skep.wire.ReplicaReport;
import io.skep.wire.ReplicaReport.Event;
import io.skep.wire.ReplicaSeed;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Brings a replica into its role as primary or standby, one step at a time, and reports what it sees. It has no I/O and
 * no clock of its own. Not thread-safe.
 *
 * <p>An order may be out of date, so it never permits the primary to write alone: only the leader's acceptance of a
 * report does. The primary gives that permission up before it reports that the standby is in sync.
 */
public final class ReplicaController {
    /** A primary that has booted waits this long for its standby, whose replica may be the newer one. */
    private static final Duration PEER_WAIT = Duration.ofSeconds(10);

    private static final Duration CONNECT_PERIOD = Duration.ofSeconds(2);
    private static final Duration ATTACH_PERIOD = Duration.ofSeconds(30);
    private static final Duration GROW_PERIOD = Duration.ofSeconds(1);
    private static final Duration MOUNT_PERIOD = Duration.ofSeconds(10);

    /** How long a primary that cannot mount its replica waits for the standby to take over. */
    private static final Duration HANDOVER_WAIT = Duration.ofSeconds(30);

    /** Each change of the health is a Raft write. */
    private static final Duration HEALTH_PERIOD = Duration.ofSeconds(5);

    private static final long DISK_BYTES_STEP = 16 << 20;
    private static final int PERCENT_STEP = 10;

    /** Sends a report, and waits a limited time for the leader's response. */
    @FunctionalInterface
    public interface Leader {
        /** Returns false if the report was refused, or if its outcome is unknown. */
        boolean accepts(ReplicaReport report, String error);
    }

    private final ReplicaDevice device;
    private final Leader leader;
    private final long generation;
    private final ReplicaHealer healer;
    private ReplicaPair pair = ReplicaPair.getDefaultInstance();
    private Instant now = Instant.MIN;
    private boolean started;
    private @Nullable Instant attachedAt;
    private Instant connectAt = Instant.MIN;
    private Instant attachAt = Instant.MIN;
    private Instant growAt = Instant.MIN;
    private String attachError = "";
    private String growError = "";
    private String error = "";
    private long neededBytes;
    private ReplicaHealth health = ReplicaHealth.getDefaultInstance();
    private Instant healthAt = Instant.MIN;
    private String mountError = "";
    private Instant mountAt = Instant.MIN;
    private @Nullable Instant handoverEnd;
    private Instant seedAt = Instant.MIN;

    /** The standby has left for lack of space, although its order may still call it in sync. */
    private boolean crowded;

    /** The leader has accepted a report on this epoch, so the next one waits for a newer order. */
    private long answeredEpoch = -1;

    public ReplicaController(ReplicaDevice device, Leader leader, long generation) {
        this.device = device;
        this.leader = leader;
        this.generation = generation;
        this.healer = new ReplicaHealer(device);
    }

    /** Makes one pass. The role of the orders never changes. */
    public void step(ReplicaOrder received, Instant time) {
        ReplicaOrder order = withoutEarlierRepair(received);
        boolean primary = order.getRole() == ReplicaOrder.Role.PRIMARY;
        if (order.getPair().getSizeBytes() > pair.getSizeBytes()) {
            // A fast writer is using up the rest.
            growAt = Instant.MIN;
        }
        pair = order.getPair();
        now = time;
        try {
            if (!started) {
                // It may be from an earlier role.
                device.permit(false);
                started = true;
                health = primary ? pair.getPrimaryHealth() : pair.getStandbyHealth();
            }
            String problem = primary ? asPrimary(order, order.getPeerId()) : asStandby(order.getPeerId());
            if (!primary) {
                health = device.tend();
            }
            error = problem.isEmpty() && !primary ? growError : problem;
        } catch (IOException e) {
            error = String.valueOf(e.getMessage());
        }
        if (!error.equals(primary ? pair.getPrimaryError() : pair.getStandbyError())
                || neededBytes > pair.getSizeBytes()) {
            var _ = send(Event.NONE, 0);
        } else if (!now.isBefore(healthAt) && hasHealthChanged(primary)) {
            healthAt = now.plus(HEALTH_PERIOD);
            var _ = send(Event.NONE, 0);
        }
    }

    /** Its choice of a replica was meant for the other node. */
    private ReplicaOrder withoutEarlierRepair(ReplicaOrder order) {
        return order.getPair().hasRepair() && order.getPair().getRepair().getGeneration() != generation
                ? order.toBuilder()
                        .setPair(order.getPair().toBuilder().clearRepair())
                        .build()
                : order;
    }

    private boolean hasHealthChanged(boolean primary) {
        ReplicaHealth recorded = primary ? pair.getPrimaryHealth() : pair.getStandbyHealth();
        long bytes = recorded.getDiskBytes();
        return Math.abs(health.getDiskBytes() - bytes) > Math.max(DISK_BYTES_STEP, bytes / 20)
                || (primary && !health.toBuilder().setDiskBytes(bytes).build().equals(recorded));
    }

    /** Takes the replica down for a shutdown of the host, and lets the standby of a primary take over at once. */
    public void shutDown(ReplicaOrder order) throws IOException {
        pair = order.getPair();
        device.down();
        if (order.getRole() == ReplicaOrder.Role.PRIMARY) {
            error = "";
            var _ = send(Event.UNAVAILABLE, 0);
        }
    }

    /** Returns a lasting problem, or the empty string. */
    private String asPrimary(ReplicaOrder order, String peerId) throws IOException {
        Peer peer = peerId.isEmpty() ? null : new Peer(peerId, pair.getPrimaryAddress(), pair.getStandbyAddress());
        Status status = device.status();
        if (status.permitted() && status.disk() != Disk.UP_TO_DATE) {
            device.permit(false);
        }
        if (status.disk() == Disk.DOWN || status.disk() == Disk.FAILED) {
            mountError = "";
            return withoutDisk(status, peer);
        } else if (pair.getState() == State.RECOVERING || (order.getDemote() && isInSync(status, peer))) {
            stepDown(status, peer, pair.getState() == State.RECOVERING ? Event.IN_SYNC : Event.DEMOTED);
        } else if (handsOver(status, peer)) {
            device.permit(false);
            if (status.primary()) {
                device.release();
            }
            return unavailable(mountError);
        } else if (status.primary()) {
            serve(status, peer);
            care(order, peer);
            return mountError;
        } else {
            return promote(status, peer);
        }
        return "";
    }

    /** The other replica gets one chance, unless it has just failed too. */
    private boolean handsOver(Status status, @Nullable Peer peer) {
        if (handoverEnd == null
                && !mountError.isEmpty()
                && !status.mounted()
                && pair.getState() == State.IN_SYNC
                && isInSync(status, peer)
                && !pair.getStandbyHealth().getDamaged()
                && !ReplicaHealer.isChecking(pair)) {
            handoverEnd = now.plus(HANDOVER_WAIT);
        }
        return handoverEnd != null && now.isBefore(handoverEnd);
    }

    private String withoutDisk(Status status, @Nullable Peer peer) throws IOException {
        if (status.primary() && status.peerDisk() == Disk.UP_TO_DATE && Objects.equals(peer, status.peer())) {
            // Its writes go to the standby, so the tasks can run until the failover.
            if (!pair.getPrimaryOutdated()) {
                report(Event.PRIMARY_OUTDATED);
            } else {
                attach(false);
            }
            return "its disk has failed";
        } else if (status.primary()) {
            device.release();
            return "its disk has failed";
        }
        attach(false);
        return attachError.isEmpty() ? "" : unavailable(attachError);
    }

    private String unavailable(String problem) {
        if (pair.getState() == State.IN_SYNC && !pair.getPrimaryUnavailable()) {
            error = problem;
            var _ = send(Event.UNAVAILABLE, 0);
        }
        return problem;
    }

    private void attach(boolean create) {
        if (now.isBefore(attachAt)) {
            return;
        }
        attachAt = now.plus(ATTACH_PERIOD);
        try {
            device.attach(pair.getSizeBytes(), create);
            attachError = "";
            attachedAt = now;
        } catch (IOException e) {
            attachError = String.valueOf(e.getMessage());
        }
    }

    private void stepDown(Status status, @Nullable Peer peer, Event done) throws IOException {
        device.permit(false);
        if (status.primary()) {
            device.release();
        } else if (connect(status, peer, false) && !pair.getReleased()) {
            Status after = device.status();
            if (isInSync(after, peer) && !after.peerPrimary() && answeredEpoch < pair.getEpoch()) {
                boolean accepted = send(done, 0);
                answeredEpoch = accepted && done == Event.IN_SYNC ? pair.getEpoch() : answeredEpoch;
            }
        }
    }

    private String promote(Status status, @Nullable Peer peer) throws IOException {
        attachedAt = attachedAt == null ? now : attachedAt;
        boolean connected = status.link() == Link.CONNECTED || status.link() == Link.SYNCING;
        boolean usable = isComplete(status) || (pair.getForce() && status.disk() == Disk.OUTDATED);
        if (connected && Objects.equals(peer, status.peer())) {
            // DRBD has compared the replicas, and allows only one primary.
            if (status.disk() == Disk.UP_TO_DATE && !status.peerPrimary() && pair.getState() != State.PROMOTING) {
                becomePrimary(false);
            } else if (status.link() == Link.CONNECTED && status.disk() != Disk.UP_TO_DATE && !pair.getForce()) {
                return "neither replica is known to be up to date; choose one with \"skep volume adopt\"";
            }
        } else if (!connected && usable && hasWaitedForPeer() && send(Event.ALONE, 0)) {
            answeredEpoch = pair.getEpoch();
            device.permit(true);
            becomePrimary(pair.getForce());
        } else {
            var _ = connect(status, peer, false);
            if (!usable && !connected && hasWaitedForPeer()) {
                return unavailable("its replica is " + (status.disk() == Disk.OUTDATED ? "outdated" : "incomplete")
                        + ", and the other is away");
            }
        }
        return "";
    }

    private boolean hasWaitedForPeer() {
        return pair.getState() != State.IN_SYNC || (attachedAt != null && !now.isBefore(attachedAt.plus(PEER_WAIT)));
    }

    private void becomePrimary(boolean force) throws IOException {
        device.setPrimaryGeneration(generation);
        device.promote(force);
        mount();
    }

    private void mount() {
        if (ReplicaHealer.isChecking(pair)) {
            mountAt = Instant.MIN;
        } else if (!now.isBefore(mountAt)) {
            try {
                device.mount();
            } catch (IOException e) {
                mountError = String.valueOf(e.getMessage());
                mountAt = now.plus(MOUNT_PERIOD);
                health = health.toBuilder().setDamaged(true).build();
            }
        }
    }

    private void serve(Status status, @Nullable Peer peer) throws IOException {
        boolean inSync = isInSync(status, peer);
        boolean permitted = status.permitted() && status.disk() == Disk.UP_TO_DATE;
        if (inSync && (permitted || !pair.getManual())) {
            reportInSync(peer);
        } else if (status.disk() == Disk.UP_TO_DATE) {
            permitted = askToWriteAlone(status, peer, permitted);
        }
        if (permitted && status.frozen() && !inSync) {
            device.resume();
        }
        // Leaving another peer would freeze it.
        if (permitted || status.link() == Link.STANDALONE) {
            var _ = connect(status, peer, false);
        }
        if (!status.frozen()) {
            if (!status.mounted()) {
                mount();
            }
            grow(true);
        }
    }

    /** Does what can wait until the primary serves. */
    private void care(ReplicaOrder order, @Nullable Peer peer) throws IOException {
        Status status = device.status();
        if (status.mounted()) {
            mountError = "";
        }
        answerSeedRequest(status, peer);
        healer.follow(pair);
        observeHealth(status);
        boolean inSync = isInSync(status, peer);
        if (healer.step(order, health, inSync, status.mounted()) && inSync && send(Event.ALONE, 0)) {
            // The next connection copies the marked blocks.
            answeredEpoch = pair.getEpoch();
            device.permit(true);
            device.disconnect();
        }
        ReplicaRepair outcome = healer.outcome();
        if (outcome != null) {
            // The step may have found the files to which the outcome refers.
            observeHealth(device.status());
            if (outcome.getPhase() == ReplicaRepair.Phase.SUCCEEDED) {
                mountError = "";
                health = health.toBuilder().clearDamaged().build();
            }
            var _ = leader.accepts(newReport().setRepair(outcome).build(), error);
        }
    }

    private void observeHealth(Status status) throws IOException {
        ReplicaHealth seen = device.tend();
        health = seen.toBuilder()
                .setDamaged(status.mounted() ? seen.getDamaged() : health.getDamaged())
                .setGrowthError(growError)
                .build();
    }

    /** A sync with a former standby would clear bits on which the answer relies. */
    private void answerSeedRequest(Status status, @Nullable Peer peer) throws IOException {
        long request = pair.getSeed().getRequest();
        if (request != 0
                && pair.getSeed().getGeneration() == 0
                && !now.isBefore(seedAt)
                && status.permitted()
                && !status.frozen()
                && status.link() == Link.CONNECTING
                && Objects.equals(peer, status.peer())) {
            ReplicaSeed seed = device.seed();
            if (seed != null) {
                seedAt = now.plus(CONNECT_PERIOD);
                var _ = leader.accepts(
                        newReport()
                                .setSeed(seed.toBuilder().setRequest(request))
                                .build(),
                        error);
            }
        }
    }

    private void reportInSync(@Nullable Peer peer) throws IOException {
        boolean recorded =
                pair.getState() == State.IN_SYNC && !pair.getPrimaryUnavailable() && !pair.getPrimaryOutdated();
        if (!pair.getManual()) {
            device.permit(false);
        }
        // It may have written alone just before it gave up the permission.
        if (!recorded && pair.getState() != State.PROMOTING && isInSync(device.status(), peer)) {
            report(Event.IN_SYNC);
        }
    }

    /** Returns whether it has the permission. */
    private boolean askToWriteAlone(Status status, @Nullable Peer peer, boolean permitted) throws IOException {
        boolean syncing = status.link() == Link.SYNCING && Objects.equals(peer, status.peer());
        int percent = syncing ? status.percent() / PERCENT_STEP * PERCENT_STEP : 0;
        boolean recorded = pair.getState() == State.REVERTING
                || (pair.getState() == (syncing ? State.SYNCING : State.ALONE) && pair.getPercent() == percent);
        if (permitted && (recorded || answeredEpoch >= pair.getEpoch())) {
            return true;
        } else if (!send(syncing ? Event.SYNCING : Event.ALONE, percent)) {
            return permitted;
        }
        answeredEpoch = pair.getState() == State.REVERTING ? answeredEpoch : pair.getEpoch();
        device.permit(true);
        return true;
    }

    private String asStandby(String peerId) throws IOException {
        Status status = device.status();
        boolean recovering = pair.getState() == State.RECOVERING;
        if (status.primary() || status.mounted()) {
            device.release();
            return "";
        } else if (!recovering && device.primaryGeneration() > generation) {
            device.down();
            report(Event.STANDBY_OUTDATED);
            return "its replica is newer than the cluster state knows; to use it, run \"skep volume adopt\"";
        }
        boolean trusted = pair.getState() == State.IN_SYNC || pair.getState() == State.PROMOTING;
        crowded = !recovering && !pair.getPrimaryOutdated() && lacksRoom(status, trusted);
        if (crowded) {
            if (status.disk() != Disk.DOWN) {
                // DRBD marks the replica as outdated, and lets the primary continue even without a quorum.
                device.down();
            }
            if (trusted) {
                report(Event.STANDBY_OUTDATED);
            }
            return "its disk lacks space for the replica; free some";
        }
        if ((status.disk() == Disk.DOWN || (status.disk() == Disk.FAILED && !trusted)) && (recovering || isSeeded())) {
            attach(!recovering);
            status = device.status();
        }
        if (trusted && !isComplete(status)) {
            report(Event.STANDBY_OUTDATED);
        }
        if (status.disk() == Disk.DOWN || status.disk() == Disk.FAILED) {
            return attachError.isEmpty() && status.disk() == Disk.FAILED ? "its disk has failed" : attachError;
        } else if (pair.getState() == State.PROMOTING) {
            fence(status);
            return "";
        }
        grow(false);
        Peer peer = new Peer(peerId, pair.getStandbyAddress(), pair.getPrimaryAddress());
        if (connect(status, peer, !recovering)
                && status.peerPrimary()
                && status.peerDisk() == Disk.FAILED
                && status.disk() == Disk.UP_TO_DATE
                && !pair.getPrimaryOutdated()) {
            report(Event.PRIMARY_OUTDATED);
        }
        return "";
    }

    /** A standby stays, however full, while its replica may be the only good one. */
    private boolean lacksRoom(Status status, boolean trusted) throws IOException {
        long primaryBytes = trusted || status.disk() == Disk.UP_TO_DATE
                ? 0
                : pair.getPrimaryHealth().getDiskBytes();
        if (status.disk() != Disk.DOWN) {
            return status.peerPrimary()
                    && status.peerDisk() == Disk.UP_TO_DATE
                    && pair.getState() != State.PROMOTING
                    && !device.hasRoom(primaryBytes, true);
        } else if (trusted) {
            // A power cut may have come between a failed write and its mark.
            return crowded || device.isHostFull();
        }
        return pair.getPrimaryError().isEmpty() && !device.hasRoom(primaryBytes, false);
    }

    /** Returns false while a blank, sparse replica waits for the primary's answer. */
    private boolean isSeeded() {
        long request = device.seedRequest();
        if (request == 0) {
            return true;
        } else if (pair.getSeed().getRequest() != request) {
            var _ = leader.accepts(
                    newReport()
                            .setSeed(ReplicaSeed.newBuilder().setRequest(request))
                            .build(),
                    error);
        } else if (pair.getSeed().getGeneration() != 0 && !now.isBefore(attachAt)) {
            try {
                device.create(pair.getSeed());
                return true;
            } catch (IOException e) {
                attachError = String.valueOf(e.getMessage());
                attachAt = now.plus(ATTACH_PERIOD);
            }
        }
        return false;
    }

    private void fence(Status status) throws IOException {
        if (status.link() != Link.STANDALONE) {
            device.disconnect();
        }
        Status after = device.status();
        if (!pair.getReleased() && after.link() == Link.STANDALONE && isComplete(after)) {
            var _ = send(Event.FENCED, 0);
        }
    }

    /** Returns whether the replica already had the right peer, or none. */
    private boolean connect(Status status, @Nullable Peer peer, boolean discard) throws IOException {
        if (status.link() != Link.STANDALONE) {
            if (peer != null && peer.equals(status.peer())) {
                return true;
            }
            device.disconnect();
        }
        if (peer != null && !now.isBefore(connectAt)) {
            connectAt = now.plus(CONNECT_PERIOD);
            device.connect(peer, discard);
        }
        return peer == null;
    }

    /** A full host disk must not keep the volume from working at its present size. */
    private void grow(boolean primary) {
        if (now.isBefore(growAt)) {
            return;
        }
        growAt = now.plus(GROW_PERIOD);
        try {
            device.grow(pair.getSizeBytes());
            neededBytes = primary ? device.neededBytes() : 0;
            growError = "";
        } catch (IOException e) {
            growError = "failed to grow the replica: " + e.getMessage();
        }
    }

    private static boolean isComplete(Status status) {
        return status.disk() == Disk.UP_TO_DATE || status.disk() == Disk.CONSISTENT;
    }

    private static boolean isInSync(Status status, @Nullable Peer peer) {
        return status.link() == Link.CONNECTED
                && status.disk() == Disk.UP_TO_DATE
                && status.peerDisk() == Disk.UP_TO_DATE
                && peer != null
                && peer.equals(status.peer());
    }

    /** Sends an event that begins a new epoch, unless the order is known to be out of date. */
    private void report(Event event) {
        if (answeredEpoch < pair.getEpoch() && send(event, 0)) {
            answeredEpoch = pair.getEpoch();
        }
    }

    private boolean send(Event event, int percent) {
        return leader.accepts(newReport().setEvent(event).setPercent(percent).build(), error);
    }

    private ReplicaReport.Builder newReport() {
        return ReplicaReport.newBuilder()
                .setEpoch(pair.getEpoch())
                .setSizeBytes(neededBytes)
                .setHealth(health);
    }
}
