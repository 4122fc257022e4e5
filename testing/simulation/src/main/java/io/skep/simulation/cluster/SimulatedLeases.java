package io.skep.simulation.cluster;

import io.grpc.Deadline;
import io.grpc.stub.StreamObserver;
import io.skep.agent.transport.ManagerConnector;
import io.skep.agent.transport.ManagerTransport;
import io.skep.common.volume.SharedVolumeTerms;
import io.skep.simulation.cluster.SimulatedEngine.Container;
import io.skep.simulation.environment.SimulatedProcess;
import io.skep.simulation.invariants.VolumePredicates;
import io.skep.wire.RenewLeasesRequest;
import io.skep.wire.RenewLeasesResponse;
import io.skep.wire.Task;
import io.skep.wire.VolumeLeasesGrpc;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A daemon's side of the leases on shared volumes, which it requests from the production managers. The file system's
 * locks exclude nobody here, so the leases and the writers' markers alone must keep writers apart.
 */
final class SimulatedLeases {
    private static final long PERIOD_NANOS = 2_000_000_000L;
    private static final long TIMEOUT_SECONDS = 3;

    private final SimulatedCluster world;
    private final SimulatedEngine engine;
    private final SimulatedProcess process;
    private final ManagerConnector managers;
    private final Map<String, Long> firstGrantNanos = new HashMap<>();
    private ManagerTransport.@Nullable Connection connection;

    SimulatedLeases(
            SimulatedCluster world, SimulatedEngine engine, SimulatedProcess process, ManagerConnector managers) {
        this.world = world;
        this.engine = engine;
        this.process = process;
        this.managers = managers;
    }

    /** Renews the leases of the running writers, from now on. */
    void keepRenewing() {
        List<Container> writers = engine.running().stream()
                .filter(container ->
                        !VolumePredicates.writtenShared(container.task).isEmpty())
                .toList();
        Runnable again = () -> world.time().afterNanos(PERIOD_NANOS, () -> process.run(this::keepRenewing));
        if (writers.isEmpty()) {
            again.run();
        } else {
            renew(writers, _ -> again.run());
        }
    }

    /** Tries to make a container the writer of its shared volumes, and tells whether it may start at this instant. */
    void acquire(Container container, Consumer<Boolean> mayStart) {
        Task task = container.task;
        List<String> names = VolumePredicates.writtenShared(task);
        if (names.isEmpty()) {
            mayStart.accept(true);
            return;
        }
        List<String> previous = names.stream()
                .flatMap(name -> world.volumes().markWriter(name, task.getId()).stream())
                .toList();
        renew(List.of(container), answered -> {
            long now = world.time().nanos();
            if (!answered || now >= container.leaseEndNanos) {
                mayStart.accept(false);
                return;
            }
            long waited = now - firstGrantNanos.computeIfAbsent(task.getId(), _ -> now);
            boolean admitted = previous.isEmpty() || waited >= SharedVolumeTerms.TAKEOVER_DELAY.toNanos();
            if (admitted) {
                previous.forEach(writer -> world.volumes().unmarkWriter(names, writer));
            }
            mayStart.accept(admitted);
        });
    }

    private void renew(List<Container> writers, Consumer<Boolean> answered) {
        long end = world.time().nanos() + SharedVolumeTerms.LEASE.toNanos();
        ManagerTransport.Connection used;
        try {
            used = connection == null ? managers.open() : connection;
        } catch (IOException _) {
            answered.accept(false);
            return;
        }
        connection = used;
        RenewLeasesRequest request = RenewLeasesRequest.newBuilder()
                .addAllTaskIds(writers.stream().map(each -> each.task.getId()).toList())
                .build();
        VolumeLeasesGrpc.newStub(used.channel())
                .withDeadline(Deadline.after(TIMEOUT_SECONDS, TimeUnit.SECONDS, process.ticker()))
                .renew(request, new StreamObserver<>() {
                    @Override
                    public void onNext(RenewLeasesResponse response) {
                        for (Container writer : writers) {
                            writer.leaseUntil(response.getGrantedTaskIdsList().contains(writer.task.getId()) ? end : 0);
                        }
                        answered.accept(true);
                    }

                    @Override
                    public void onError(Throwable failure) {
                        if (used.equals(connection)) {
                            connection = null;
                            used.close();
                        }
                        answered.accept(false);
                    }

                    @Override
                    public void onCompleted() {}
                });
    }
}
