package io.skep.control.deployment.update;

import io.skep.apitypes.ErrorCode;
import io.skep.common.label.StackLabels;
import io.skep.common.text.ControlCharacters;
import io.skep.control.access.CallerPermissions;
import io.skep.control.access.CommandPolicy;
import io.skep.control.access.StackUpdatePolicy;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.volume.AutomaticUpdates;
import io.skep.control.deployment.follow.FollowedStacks;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.CommandResults;
import io.skep.control.model.DeploymentPolicies;
import io.skep.control.model.ExpectedPorts;
import io.skep.control.model.IdSource;
import io.skep.control.model.LiveCopies;
import io.skep.control.model.Lookups;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.store.Transaction;
import io.skep.wire.ApiCaller;
import io.skep.wire.ChangeStackUpdate;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackSource;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.Phase;
import io.skep.wire.StartStackUpdate;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Starts, cancels and undoes deployments. {@link StackUpdateSupervisor} carries them out. */
public final class StackUpdateCommands {
    private static final Duration TIMEOUT_DEFAULT = Duration.ofMinutes(5);
    private static final Duration TIMEOUT_MAX = Duration.ofHours(24);
    private static final int TEXT_LENGTH_MAX = 1000;

    private final IdSource ids;
    private final StackSpecs specs;

    public StackUpdateCommands(IdSource ids, UnlockedCommands commands) {
        this.ids = ids;
        this.specs = new StackSpecs(ids, commands);
    }

    public CommandResult execute(Transaction transaction, Instant now, Command command) {
        ChangeStackUpdate change = command.getChangeStackUpdate();
        StackUpdate.Builder update =
                authorized(transaction.state(), command.hasCaller() ? command.getCaller() : null, change);
        return CommandResults.ofId(
                switch (change.getChangeCase()) {
                    case START ->
                        start(transaction, now, update.setSurvey(command.getVolumeSurvey()), change.getStart());
                    case ROLL_BACK -> rollBack(transaction, now, update, change.getRollBack());
                    case CANCEL ->
                        cancel(transaction, now, update, change.getCancel().getForce());
                    case DELETE_COPY -> KeptCopies.delete(transaction, change.getStack(), change.getDeleteCopy());
                    case PUT_SOURCE -> StackSources.replace(transaction, now, update, change.getPutSource());
                    case ALLOW_IMAGES -> RejectedServiceImages.allow(transaction, change.getStack());
                    case CHANGE_NOT_SET -> throw Lookups.invalidArgument();
                });
    }

    /**
     * Starts an update with a caller's permissions, and returns its ID.
     *
     * @throws CommandException ALREADY_EXISTS during a safe update of the stack, or another code if it is refused
     */
    public String start(
            Transaction transaction, Instant now, @Nullable ApiCaller caller, String stack, StartStackUpdate request) {
        ChangeStackUpdate change =
                ChangeStackUpdate.newBuilder().setStack(stack).setStart(request).build();
        return start(transaction, now, authorized(transaction.state(), caller, change), request);
    }

    private String start(Transaction transaction, Instant now, StackUpdate.Builder update, StartStackUpdate request) {
        ClusterState state = transaction.state();
        for (StackUpdate earlier : StackUpdates.history(state, update.getStack())) {
            if (!request.getKey().isEmpty() && earlier.getRequest().getKey().equals(request.getKey())) {
                return earlier.getId();
            }
        }
        boolean automatic = request.getAutomatic() || FollowedStacks.isCommit(state, update.getStack(), request);
        Activity blocker = automatic ? AutomaticUpdates.blocker(state, update.getStack()) : null;
        // The runners check this too, but the owner may have acted since.
        if (blocker != null || (automatic && StackUpdates.isActive(state, update.getStack()))) {
            throw new CommandException(
                    Code.ALREADY_EXISTS,
                    ErrorCode.BUSY,
                    "the automatic update of " + StackUpdates.title(update.getStack()) + " has to wait for "
                            + (blocker == null ? "another update" : blocker.title()));
        }
        requireIdle(transaction, now, update.getStack());
        if (request.getOrigin().length() > TEXT_LENGTH_MAX || request.getKey().length() > TEXT_LENGTH_MAX) {
            throw invalid("its origin and key are limited to " + TEXT_LENGTH_MAX + " characters");
        }
        update.setRequest(request.toBuilder()
                        .clearSource()
                        .setAutomatic(automatic)
                        .setOrigin(ControlCharacters.escape(request.getOrigin())))
                .addAllPrevious(UpdateRecords.snapshot(state, update.getStack()))
                .addAllServices(request.getRemoveServicesList());
        for (ServiceSpec spec : request.getServicesList()) {
            if (!StackUpdates.stackOf(spec.getAnnotations()).equals(update.getStack())) {
                throw invalid("service " + spec.getAnnotations().getName() + " needs the label " + StackLabels.NAMESPACE
                        + "=" + update.getStack());
            }
            update.addServices(spec.getAnnotations().getName());
        }
        RejectedServiceImages.apply(state, update);
        if (request.getCopyIfCheap() && !request.getPlain()) {
            throw invalid("a safe update always copies the data; set Plain, or omit CopyIfCheap");
        } else if (LiveCopies.isForRun(update)) {
            prepareCopyForRun(state, now, update);
        } else if (update.getServicesCount() == 0
                || new TreeSet<>(update.getServicesList()).size() < update.getServicesCount()) {
            throw invalid("name at least one service, and each only once");
        }
        return submit(transaction, now, update, request.hasSource() ? request.getSource() : null);
    }

    /** It counts as an edit, so that a rollback of specs looks past it. */
    private static void prepareCopyForRun(ClusterState state, Instant now, StackUpdate.Builder update) {
        if (!update.getRequest().getCopyIfCheap()
                || update.getServicesCount() > 0
                || update.getRequest().getCopyBeforeImage().length() > TEXT_LENGTH_MAX) {
            throw invalid("CopyBeforeImage needs the name of an image, CopyIfCheap, and no services");
        }
        StackUpdate.Builder trial = update.clone();
        new LiveCopyPlan(state, trial, now).record(state);
        if (!trial.getLiveCopy()) {
            throw new CommandException(
                    Code.NOT_FOUND,
                    StackUpdates.title(update.getStack()) + " has no data that needs a copy before this image");
        }
        update.setDirect(StackUpdate.Direct.EDIT).addChanges("a command ran a new image");
    }

    private String rollBack(
            Transaction transaction, Instant now, StackUpdate.Builder update, ChangeStackUpdate.RollBack request) {
        requireIdle(transaction, now, update.getStack());
        return new RollbackTarget(transaction.state(), update, request).choose()
                ? submit(transaction, now, update, null)
                : "";
    }

    private String submit(
            Transaction transaction, Instant now, StackUpdate.Builder update, StackSource.@Nullable Request source) {
        ClusterState state = transaction.state();
        long timeoutSeconds = update.getRequest().getTimeout().getSeconds();
        boolean plain = update.getRequest().getPlain();
        if (timeoutSeconds < 0 || timeoutSeconds > TIMEOUT_MAX.toSeconds()) {
            throw invalid("the timeout must be between 1 second and 24 hours");
        } else if (timeoutSeconds == 0) {
            update.getRequestBuilder().setTimeout(ProtoTimes.toProto(TIMEOUT_DEFAULT));
        }
        StackHistory history = new StackHistory(state, update.getStack());
        DeploymentPolicies.inherit(history.entries(), update);
        DeploymentPolicies.enforce(update);
        StackUpdate requested = update.build();
        int mebibytesMax = UpdateRecords.mebibytesMax(state, plain);
        if (requested.getSerializedSize() > mebibytesMax << 20) {
            throw new CommandException(
                    Code.INVALID_ARGUMENT,
                    ErrorCode.TOO_LARGE,
                    "invalid update: the old and new specs exceed " + mebibytesMax + " MiB"
                            + (plain && mebibytesMax < UpdateRecords.PLAIN_MEBIBYTES_MAX
                                    ? "; raise SKEP_HEAP_MEGABYTES on the managers, or"
                                    : ";")
                            + " split the stack");
        }
        ClusterState after = specs.preview(state, now, requested);
        update.setId(ids.nextId())
                .setNumber(history.latest().getNumber() + 1)
                .setReplaces(history.current())
                .addAllListeners(ExpectedPorts.observe(state, update.getStack()));
        UpdateChanges.record(state, state.services()::byName, after.services()::byName, update);
        BrokenVersions.record(state, now, history, update);
        StackSources.inherit(state, history, update);
        if (source != null) {
            StackSources.attach(transaction, now, update, source);
        }
        if (plain) {
            update.addAllNodes(ImagePulls.ofPlain(state, after, requested));
            return UpdateRecords.enter(transaction, now, update, begin(transaction, now, update))
                    .getId();
        }
        update.setProtectsData(new UpdatePlan(state, after, requested).protectsData());
        return UpdateRecords.enter(transaction, now, update, Phase.WAITING).getId();
    }

    /** Returns a plain deployment's first phase. With nothing to prepare, its first changes take effect at once. */
    private Phase begin(Transaction transaction, Instant now, StackUpdate.Builder update) {
        ClusterState state = transaction.state();
        boolean rollback = !update.getUndoes().isEmpty();
        update.setFirst(!rollback && update.getPreviousCount() == 0);
        if (update.getNodesCount() > 0 || new LiveCopyPlan(state, update, now).isWanted()) {
            return Phase.PREPARING;
        } else if (rollback) {
            return Phase.REVERTING;
        }
        PlainPreparation.assess(state, now, update);
        List<String> due = PlainPreparation.due(state, now, update);
        specs.apply(transaction, now, update.build(), due);
        update.addAllApplied(due);
        return Phase.STARTING;
    }

    private String cancel(Transaction transaction, Instant now, StackUpdate.Builder request, boolean force) {
        String stack = request.getStack();
        StackUpdate update = StackUpdates.active(transaction.state(), stack);
        if (update == null) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION, StackUpdates.title(stack) + " has no safe update in progress");
        } else if (force) {
            UpdateRecords.finish(transaction, now, update.toBuilder().setCancelled(true), Phase.ABANDONED);
        } else if (update.getFirst() && update.getAppliedCount() > 0) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION,
                    StackUpdates.title(stack) + " has no previous deploy: its first one is still in progress");
        } else if (update.getLiveCopy() && update.getPhase() == Phase.STARTING && update.getVolumesCount() > 0) {
            // As a deployment of its own, so that the copy stays with the specs that it belongs to.
            String id = rollBack(
                    transaction,
                    now,
                    request,
                    ChangeStackUpdate.RollBack.newBuilder().setSpecsOnly(true).build());
            return id.isEmpty() ? update.getId() : id;
        } else if (update.getPhaseValue() <= Phase.STARTING_VALUE) {
            UpdateRecords.fail(transaction, now, update.toBuilder().setCancelled(true), "");
        }
        return update.getId();
    }

    private static StackUpdate.Builder authorized(
            ClusterState state, @Nullable ApiCaller caller, ChangeStackUpdate change) {
        StackUpdate.Builder update = StackUpdate.newBuilder().setStack(change.getStack());
        if (caller == null) {
            return update;
        }
        CommandPolicy.Denial denial =
                StackUpdatePolicy.denial(state, CallerPermissions.of(CallerPermissions.access(state), caller), change);
        if (denial != null) {
            throw new CommandException(Code.PERMISSION_DENIED, denial.text());
        }
        return update.setCaller(caller);
    }

    /** The index ignores case, so stacks whose names differ only in case take turns. */
    private static void requireIdle(Transaction transaction, Instant now, String stack) {
        StackUpdate active = transaction.state().stackUpdates().byName(stack);
        if (active != null) {
            StackLock.supersede(transaction, now, active);
        }
        DirectChanges.complete(transaction, transaction.state(), new StackHistory(transaction.state(), stack).latest());
    }

    private static CommandException invalid(String problem) {
        return new CommandException(Code.INVALID_ARGUMENT, "invalid update: " + problem);
    }
}
