package io.skep.control.data.activity;

import io.skep.apitypes.ErrorCode;
import io.skep.control.data.DataUsers;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.CommandResults;
import io.skep.control.model.IdSource;
import io.skep.control.model.Lookups;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.ActivityLease;
import io.skep.wire.ActivityLease.Phase;
import io.skep.wire.ChangeActivity;
import io.skep.wire.CommandResult;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;

/** Begins, renews and ends leases. {@link LeaseQueue} gives the waiting ones their turn. */
public final class ActivityLeases {
    /** How long a lease outlives its last renewal. */
    public static final Duration TERM = Duration.ofSeconds(30);

    private static final Duration HOLD_LIMIT = Duration.ofMinutes(15);
    private static final int PER_VOLUME_MAX = 64;

    private final IdSource ids;

    public ActivityLeases(IdSource ids) {
        this.ids = ids;
    }

    public static ActivityLease.Builder request(Activity activity) {
        return ActivityLease.newBuilder()
                .setKind(activity.kind().name())
                .addAllData(activity.data())
                .setStack(activity.stack())
                .setAutomatic(activity.automatic())
                .setStopsTasks(activity.stopsTasks());
    }

    public CommandResult handle(Transaction transaction, Instant now, ChangeActivity change) {
        ClusterState state = transaction.state();
        return CommandResults.ofId(
                switch (change.getChangeCase()) {
                    case BEGIN -> begin(transaction, change.getBegin());
                    case RENEW -> renew(transaction, require(state, change.getRenew()));
                    case HOLD -> hold(transaction, now, requireRunning(state, change.getHold()));
                    case END -> {
                        end(transaction, change.getEnd());
                        yield change.getEnd();
                    }
                    case CHANGE_NOT_SET -> throw Lookups.invalidArgument();
                });
    }

    private String begin(Transaction transaction, ActivityLease request) {
        if (Stream.of(ActivityKind.values()).noneMatch(kind -> kind.name().equals(request.getKind()))
                || request.getDataList().contains("")
                || (request.getDataCount() == 0 && request.getStack().isEmpty())) {
            throw new CommandException(
                    Code.INVALID_ARGUMENT, "invalid activity: it needs a known kind, and a volume, host path or stack");
        }
        String loss = ActivitySupervisor.loss(transaction.state(), nodeIds(request));
        if (loss != null) {
            throw new CommandException(Code.FAILED_PRECONDITION, loss);
        }
        ActivityLease lease =
                request.toBuilder().setId(ids.nextId()).setPhase(Phase.WAITING).build();
        Activities activities = new Activities(transaction.state());
        activities.requireNotRefused(RecordedActivities.lease(lease));
        for (String name : lease.getDataList()) {
            if (activities.on(name).size() >= PER_VOLUME_MAX) {
                throw new CommandException(
                        Code.RESOURCE_EXHAUSTED,
                        PER_VOLUME_MAX + " operations use or wait for " + name + " already; try again later");
            }
        }
        return transaction.put(Kind.ACTIVITY_LEASE, lease).getId();
    }

    private static String renew(Transaction transaction, ActivityLease lease) {
        transaction.put(
                Kind.ACTIVITY_LEASE,
                lease.toBuilder().setRenewals(lease.getRenewals() + 1).build());
        return lease.getId();
    }

    private static String hold(Transaction transaction, Instant now, ActivityLease lease) {
        if (lease.getPhase() != Phase.RUNNING) {
            return lease.getId();
        }
        ClusterState state = transaction.state();
        Activity activity = RecordedActivities.lease(lease).stoppingTasks(true);
        if (DataUsers.activeTasks(state, activity.data()).findAny().isPresent()) {
            new Activities(state).require(activity);
        }
        for (String name : activity.data()) {
            VolumeRecord volume = state.volumes().get(name);
            if (volume != null && !volume.hasHold()) {
                transaction.put(
                        Kind.VOLUME,
                        Holds.place(
                                volume, lease.getId(), "its " + activity.kind().noun() + " is in progress", now));
            }
        }
        transaction.put(
                Kind.ACTIVITY_LEASE,
                lease.toBuilder().setPhase(Phase.STOPPING).setStopsTasks(true).build());
        return lease.getId();
    }

    /**
     * Checks the lease of a command, if it has one. If the operation has a record of its own, that takes its place.
     *
     * @throws CommandException ABORTED if the lease has ended
     */
    public static void admit(Transaction transaction, String id) {
        if (!id.isEmpty()
                && RecordedActivities.lease(requireRunning(transaction.state(), id))
                        .kind()
                        .hasOwnRecord()) {
            end(transaction, id);
        }
    }

    /** Ends the leases of a restored state, whose requesters are gone. */
    public static void endAll(Transaction transaction) {
        transaction.state().activityLeases().values().forEach(lease -> end(transaction, lease.getId()));
    }

    static void end(Transaction transaction, String id) {
        ActivityLease lease = transaction.state().activityLeases().get(id);
        if (lease == null) {
            return;
        }
        for (String name : lease.getDataList()) {
            VolumeRecord volume = transaction.state().volumes().get(name);
            if (volume != null && Holds.isHeldBy(volume, id)) {
                transaction.put(Kind.VOLUME, Holds.release(volume, id));
            }
        }
        transaction.remove(Kind.ACTIVITY_LEASE, id);
    }

    /**
     * Returns a lease.
     *
     * @throws CommandException ABORTED if it has ended
     */
    public static ActivityLease require(ClusterState state, String id) {
        ActivityLease lease = state.activityLeases().get(id);
        if (lease == null) {
            throw new CommandException(
                    Code.ABORTED,
                    "the operation was given up, because it timed out, its node was lost, or a contradicting operation"
                            + " began first; check \"skep status\", and repeat the command");
        }
        return lease;
    }

    private static ActivityLease requireRunning(ClusterState state, String id) {
        ActivityLease lease = require(state, id);
        if (lease.getPhase() == Phase.WAITING) {
            throw stillWaiting();
        }
        return lease;
    }

    /** Returns the error for a wait whose cause the caller does not see. */
    public static CommandException stillWaiting() {
        return new CommandException(
                Code.FAILED_PRECONDITION,
                ErrorCode.BUSY,
                "another operation on this data is in progress; try again afterwards");
    }

    private static List<String> nodeIds(ActivityLease lease) {
        return lease.getNodeId().isEmpty() ? List.of() : List.of(lease.getNodeId());
    }

    public static SupervisedOperation supervised(ActivityLease lease) {
        return new Supervised(lease);
    }

    private record Supervised(ActivityLease lease) implements SupervisedOperation {
        @Override
        public SupervisedStep step(ClusterState state) {
            SupervisedStep step =
                    SupervisedStep.of(lease.getId(), lease.getPhase().name()).on(nodeIds(lease));
            return switch (lease.getPhase()) {
                case STOPPING -> step.stopping(lease.getDataList(), lease.getNodeId());
                case STOPPED -> step.within(HOLD_LIMIT);
                case WAITING, RUNNING, UNRECOGNIZED -> step;
            };
        }

        @Override
        public void tasksStopped(Transaction transaction, Instant now) {
            transaction.put(
                    Kind.ACTIVITY_LEASE,
                    lease.toBuilder().setPhase(Phase.STOPPED).build());
        }

        @Override
        public void undo(Transaction transaction, Instant now, String reason) {
            end(transaction, lease.getId());
        }
    }
}
