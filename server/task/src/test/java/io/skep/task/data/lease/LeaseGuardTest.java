package io.skep.task.data.lease;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.skep.agent.exec.VolumeOperator;
import io.skep.agent.transport.ManagerTransport;
import io.skep.wire.PeriodicOrder;
import io.skep.wire.PeriodicReport;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeReport;
import java.io.IOException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(60)
final class LeaseGuardTest implements VolumeOperator.Context {
    private static final Duration DELAY = Duration.ofMillis(200);

    private final ByteString key = DirectLease.randomBytes();
    private final BlockingQueue<VolumeReport> reports = new LinkedBlockingQueue<>();
    private final InetSocketAddress address;

    @TempDir
    Path root;

    LeaseGuardTest() throws IOException {
        try (DatagramSocket free = new DatagramSocket(0, InetAddress.getLoopbackAddress())) {
            address = new InetSocketAddress(free.getLocalAddress(), free.getLocalPort());
        }
    }

    @Test
    void grantsOnlyItsSetToItsSource() throws IOException {
        VolumeOperator.Execution guard = start(order(1, false));

        assertThat(DirectLease.request(address, DirectLease.randomBytes(), "set"))
                .isFalse();
        assertThat(DirectLease.request(address, key, "other")).isFalse();
        assertThat(DirectLease.request(address, key, "set")).isTrue();
        guard.cancel();
    }

    @Test
    void anOlderOrderUndoesNoFenceEvenAfterARestart() throws Exception {
        VolumeOperator.Execution guard = start(order(1, false));
        long start = System.nanoTime();
        guard.update(order(2, true));
        guard.update(order(1, false));

        assertThat(reports.take().getPeriodic())
                .isEqualTo(PeriodicReport.newBuilder()
                        .setEvent(PeriodicReport.Event.FENCED)
                        .setEpoch(2)
                        .build());
        assertThat(Duration.ofNanos(System.nanoTime() - start)).isGreaterThanOrEqualTo(DELAY);
        assertThat(DirectLease.request(address, key, "set")).isFalse();

        guard.cancel();
        guard = start(order(1, false));
        assertThat(DirectLease.request(address, key, "set")).isFalse();
        guard.update(order(3, false));
        assertThat(DirectLease.request(address, key, "set")).isTrue();
        guard.cancel();
    }

    @Test
    void listensAgainRightAfterItsLastSetEnded() throws IOException {
        LeaseGuard guard = new LeaseGuard(root.resolve("guard.pb"), DELAY);
        guard.setAddress(address);
        guard.setKey("source", key);

        for (int round = 0; round < 200; round++) {
            VolumeOperator.Execution set = guard.start(order(1, false), this);
            assertThat(DirectLease.request(address, key, "set")).isTrue();
            set.cancel();
        }
    }

    private VolumeOperator.Execution start(VolumeOperation order) throws IOException {
        LeaseGuard guard = new LeaseGuard(root.resolve("guard.pb"), DELAY);
        guard.setAddress(address);
        guard.setKey("source", key);
        return guard.start(order, this);
    }

    private static VolumeOperation order(long epoch, boolean fence) {
        return VolumeOperation.newBuilder()
                .setPeriodic(PeriodicOrder.newBuilder()
                        .setSetId("set")
                        .setPeerId("source")
                        .setLeased(true)
                        .setEpoch(epoch)
                        .setFence(fence))
                .build();
    }

    @Override
    public CompletableFuture<Boolean> report(VolumeReport report) {
        reports.add(report);
        return CompletableFuture.completedFuture(true);
    }

    @Override
    public ManagerTransport.Connection connect(String managerId) throws IOException {
        throw new IOException("no manager");
    }
}
