package io.skep.task.data.lease;

import com.google.common.util.concurrent.Uninterruptibles;
import com.google.protobuf.ByteString;
import io.skep.agent.exec.VolumeOperator;
import io.skep.engine.volume.WriterFence;
import io.skep.task.data.path.RecordFile;
import io.skep.wire.GuardRecords;
import io.skep.wire.LeaseDatagram;
import io.skep.wire.PeriodicOrder;
import io.skep.wire.PeriodicReport;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeReport;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The standby's side of {@link SourceLeases}. It grants leases to a source that reaches no quorum. An order to fence
 * shows that the managers grant none any more, so it stops too, and reports when the last one has ended.
 *
 * <p>Thread-safe. Its port is open only while the node guards a set.
 */
public final class LeaseGuard {
    private static final Logger LOG = LoggerFactory.getLogger(LeaseGuard.class);

    private static final Duration BOOT_GRACE = Duration.ofMinutes(2);

    private final RecordFile<GuardRecords> records;
    private final Duration takeoverDelay;
    private final Set<Guarded> guarded = new HashSet<>();
    private final Set<String> heardSourceIds = ConcurrentHashMap.newKeySet();
    private @Nullable InetSocketAddress address;
    private @Nullable DatagramSocket socket;
    private @Nullable Thread server;

    public LeaseGuard(Path file, Duration takeoverDelay) {
        this.records = RecordFile.openOrReset(file, GuardRecords.parser(), GuardRecords.getDefaultInstance());
        this.takeoverDelay = takeoverDelay;
    }

    public synchronized void setAddress(InetSocketAddress listen) {
        address = listen;
    }

    public void setKey(String sourceId, ByteString key) throws IOException {
        heardSourceIds.add(sourceId);
        records.update(known -> known.toBuilder().putLeaseKeys(sourceId, key).build());
    }

    public synchronized VolumeOperator.Execution start(VolumeOperation operation, VolumeOperator.Context context) {
        Guarded set = new Guarded(context);
        set.update(operation);
        guarded.add(set);
        listen();
        return set;
    }

    private void listen() {
        if (socket == null && address != null && !guarded.isEmpty()) {
            try {
                DatagramSocket opened = new DatagramSocket(address);
                socket = opened;
                server = Thread.ofVirtual().name("lease-guard").start(() -> serve(opened));
            } catch (IOException e) {
                LOG.warn(
                        "periodic copy: failed to open UDP port {}, so the loss of the quorum pauses the writers: {}",
                        address.getPort(),
                        e.getMessage());
            }
        }
    }

    private void serve(DatagramSocket open) {
        while (!open.isClosed()) {
            try {
                respond(open, DirectLease.receive(open));
            } catch (IOException e) {
                LOG.debug("periodic copy: failed to grant a lease: {}", e.getMessage());
            }
        }
        // A closed socket keeps its port until its last receive has returned, so only now can another one have it.
        synchronized (this) {
            socket = null;
            listen();
        }
    }

    private synchronized void respond(DatagramSocket open, DatagramPacket packet) throws IOException {
        for (Guarded set : guarded) {
            PeriodicOrder order = set.order;
            ByteString key = records.get().getLeaseKeysOrDefault(order.getPeerId(), ByteString.EMPTY);
            LeaseDatagram request = DirectLease.verified(packet, key);
            if (request != null
                    && !request.getGranted()
                    && request.getSetId().equals(order.getSetId())
                    && !order.getFence()
                    && order.getEpoch() > records.get().getFencedEpochsOrDefault(order.getSetId(), -1)) {
                heardSourceIds.add(order.getPeerId());
                DirectLease.send(
                        open,
                        packet.getSocketAddress(),
                        key,
                        request.toBuilder().setGranted(true).build());
            }
        }
    }

    /** After a general power cut, a source that only boots more slowly should not lose its last writes. */
    private Duration bootGrace(String sourceId) {
        try {
            return heardSourceIds.contains(sourceId)
                    ? Duration.ZERO
                    : BOOT_GRACE.minusSeconds(WriterFence.uptimeSeconds());
        } catch (IOException _) {
            return Duration.ZERO;
        }
    }

    private final class Guarded implements VolumeOperator.Execution {
        private final VolumeOperator.Context context;
        private PeriodicOrder order = PeriodicOrder.getDefaultInstance();
        private @Nullable Thread fencing;

        Guarded(VolumeOperator.Context context) {
            this.context = context;
        }

        @Override
        public void update(VolumeOperation operation) {
            PeriodicOrder next = operation.getPeriodic();
            synchronized (LeaseGuard.this) {
                // An older epoch comes from a manager that lags.
                if (next.getEpoch() > order.getEpoch() || order.getSetId().isEmpty()) {
                    order = next;
                    stopFencing();
                    if (next.getFence()) {
                        fencing = Thread.ofVirtual().name("lease-fence").start(() -> fence(next));
                    }
                }
            }
        }

        private void fence(PeriodicOrder ordered) {
            VolumeReport.Builder report = VolumeReport.newBuilder().setState(VolumeReport.State.READY);
            report.getPeriodicBuilder().setEvent(PeriodicReport.Event.FENCED).setEpoch(ordered.getEpoch());
            try {
                Thread.sleep(ordered.getLeased() ? takeoverDelay : Duration.ZERO);
                Thread.sleep(bootGrace(ordered.getPeerId()));
                while (!remember(ordered)) {
                    Thread.sleep(takeoverDelay);
                }
                var _ = context.report(report.build());
            } catch (InterruptedException _) {
                // The order has changed.
            }
        }

        /** The next daemon may get an older order first. */
        private boolean remember(PeriodicOrder ordered) {
            try {
                records.update(known -> known.toBuilder()
                        .putFencedEpochs(ordered.getSetId(), ordered.getEpoch())
                        .build());
                return true;
            } catch (IOException e) {
                LOG.warn("periodic copy: failed to record a takeover, retrying: {}", e.getMessage());
                return false;
            }
        }

        private void stopFencing() {
            if (fencing != null) {
                fencing.interrupt();
            }
        }

        @Override
        public void cancel() {
            Thread ending = null;
            synchronized (LeaseGuard.this) {
                stopFencing();
                guarded.remove(this);
                if (guarded.isEmpty() && socket != null) {
                    socket.close();
                    ending = server;
                }
            }
            if (ending != null) {
                Uninterruptibles.joinUninterruptibly(ending);
            }
        }
    }
}
