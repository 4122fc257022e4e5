package io.skep.agent.volume;

import io.grpc.Channel;
import io.grpc.Deadline;
import io.grpc.stub.StreamObserver;
import io.skep.agent.exec.VolumeOperator;
import io.skep.agent.transport.ManagerTransport;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeReport;
import io.skep.wire.VolumeReportResponse;
import io.skep.wire.VolumeWorkGrpc;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Keeps this node's running volume operations equal to the list in the last session message, and delivers their
 * reports. Operations outlive a session. Methods are called on the agent's serial executor.
 *
 * <p>An operation starts only after the leader has accepted a first report on it. A manager that lags could otherwise
 * make the node delete a copy that has since become the current one.
 */
public final class VolumeOperationRunner {
    private static final int REPORT_TIMEOUT_SECONDS = 5;
    private static final int RETRY_MILLIS = 500;

    /** Opens a connection for bulk data to the manager with a node ID. Thread-safe. */
    @FunctionalInterface
    public interface Relays {
        ManagerTransport.Connection connect(String managerId) throws IOException;
    }

    private final VolumeOperator operator;
    private final Relays relays;
    private final ScheduledExecutorService serial;
    private final Deadline.Ticker ticker;
    private final Map<String, Run> runs = new LinkedHashMap<>();
    private @Nullable List<VolumeOperation> assigned;
    private @Nullable Channel manager;

    public VolumeOperationRunner(
            VolumeOperator operator, Relays relays, ScheduledExecutorService serial, Deadline.Ticker ticker) {
        this.operator = operator;
        this.relays = relays;
        this.serial = serial;
        this.ticker = ticker;
    }

    /** Applies the operations of a session message that arrived on a channel. */
    public void assign(List<VolumeOperation> operations, Channel session) {
        manager = session;
        if (!operations.equals(assigned)) {
            assigned = operations;
            Map<String, Run> former = new LinkedHashMap<>(runs);
            runs.clear();
            for (VolumeOperation operation : operations) {
                Run known = former.remove(operation.getId());
                runs.put(operation.getId(), known == null ? new Run(operation) : known.update(operation));
            }
            former.values().forEach(Run::cancel);
            operator.retain(operations);
        }
        runs.values().forEach(Run::send);
    }

    /** Holds the reports back until the next session. */
    public void disconnect() {
        manager = null;
    }

    /** Cancels all operations, because the agent stops. */
    public void stop() {
        runs.values().forEach(Run::cancel);
        runs.clear();
    }

    private boolean submit(Runnable step, int delayMillis) {
        try {
            var _ = serial.schedule(step, delayMillis, TimeUnit.MILLISECONDS);
            return true;
        } catch (RejectedExecutionException e) {
            return false;
        }
    }

    /** One operation. At most one of its reports is in flight. */
    private final class Run implements VolumeOperator.Context {
        private final List<CompletableFuture<Boolean>> waiting = new ArrayList<>();
        private VolumeOperation operation;
        private VolumeOperator.@Nullable Execution execution;
        private @Nullable VolumeReport unsent = VolumeReport.getDefaultInstance();
        private boolean sending;
        private boolean cancelled;

        Run(VolumeOperation operation) {
            this.operation = operation;
        }

        Run update(VolumeOperation next) {
            if (execution != null && !next.equals(operation)) {
                execution.update(next);
            }
            operation = next;
            return this;
        }

        void cancel() {
            cancelled = true;
            if (execution != null) {
                execution.cancel();
            }
            completeWaiting(false);
        }

        private void completeWaiting(boolean current) {
            List<CompletableFuture<Boolean>> done = List.copyOf(waiting);
            waiting.clear();
            done.forEach(each -> each.complete(current));
        }

        @Override
        public CompletableFuture<Boolean> report(VolumeReport report) {
            CompletableFuture<Boolean> committed = new CompletableFuture<>();
            Runnable step = () -> {
                if (cancelled) {
                    committed.complete(false);
                    return;
                }
                unsent = report;
                if (report.getState() == VolumeReport.State.RUNNING) {
                    committed.complete(false);
                } else {
                    waiting.add(committed);
                }
                send();
            };
            if (!submit(step, 0)) {
                committed.complete(false);
            }
            return committed;
        }

        @Override
        public ManagerTransport.Connection connect(String managerId) throws IOException {
            return relays.connect(managerId);
        }

        void send() {
            VolumeReport report = unsent;
            if (report == null || manager == null || sending || cancelled) {
                return;
            }
            sending = true;
            unsent = null;
            VolumeWorkGrpc.newStub(manager)
                    .withDeadline(Deadline.after(REPORT_TIMEOUT_SECONDS, TimeUnit.SECONDS, ticker))
                    .report(
                            report.toBuilder()
                                    .setOperationId(operation.getId())
                                    .setVolume(
                                            operation.getVolumesCount() == 0
                                                    ? ""
                                                    : operation.getVolumes(0).getName())
                                    .setStack(operation.getStack())
                                    .build(),
                            new StreamObserver<>() {
                                @Override
                                public void onNext(VolumeReportResponse response) {
                                    var _ = submit(() -> onCommitted(response.getCurrent()), 0);
                                }

                                @Override
                                public void onError(Throwable failure) {
                                    var _ = submit(() -> onFailed(report), RETRY_MILLIS);
                                }

                                @Override
                                public void onCompleted() {}
                            });
        }

        private void onCommitted(boolean current) {
            sending = false;
            if (execution == null && current && !cancelled) {
                execution = operator.start(operation, this);
            }
            if (unsent == null) {
                completeWaiting(current);
            }
            send();
        }

        private void onFailed(VolumeReport report) {
            sending = false;
            unsent = unsent == null ? report : unsent;
            send();
        }
    }
}
