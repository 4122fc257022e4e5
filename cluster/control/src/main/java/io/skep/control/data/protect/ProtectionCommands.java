package io.skep.control.data.protect;

import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.control.data.mount.ProtectedMounts;
import io.skep.control.data.mount.ProtectedProjects;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandResults;
import io.skep.control.model.IdSource;
import io.skep.control.model.Lookups;
import io.skep.control.model.StackUpdates;
import io.skep.control.project.Project;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.ChangeStackProtection;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import io.skep.wire.DataMeasurement;
import io.skep.wire.ProtectionSettings;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackProtection;
import io.skep.wire.UpdateVolume;
import io.skep.wire.VolumeRecord;
import java.util.List;
import java.util.TreeMap;
import java.util.function.Predicate;

/** The commands that change a stack's protection, directly or through a label. */
public final class ProtectionCommands {
    private final IdSource ids;

    public ProtectionCommands(IdSource ids) {
        this.ids = ids;
    }

    public CommandResult execute(Transaction transaction, Command command) {
        ChangeStackProtection change = command.getChangeStackProtection();
        String stack = change.getStack();
        switch (change.getChangeCase()) {
            case ENABLE -> {
                boolean project = StackLabels.isProject(stack);
                if (project && change.hasProject()) {
                    ProjectApprovals.apply(transaction, change, ids);
                } else if (project && !ProtectedMounts.isProtected(transaction.state(), stack)) {
                    throw new CommandException(
                            CommandException.Code.FAILED_PRECONDITION,
                            "a new protection of a project needs its node and its approval, and the project must have containers; see \"skep app ls\"");
                }
                enable(
                        transaction,
                        stack,
                        project ? ProjectApprovals.periodic(stack, change.getEnable()) : change.getEnable());
            }
            case DISABLE ->
                store(
                        transaction,
                        stack,
                        require(transaction.state(), stack).toBuilder()
                                .clearSettings()
                                .build());
            case MEASURED ->
                new TreeMap<>(change.getMeasured().getVolumesMap())
                        .forEach((name, data) -> measured(transaction, name, data));
            case CONVERT -> {
                PathConversion.of(
                                transaction.state(), stack, change.getConvert().getHostPath())
                        .complete(transaction, change.getConvert(), command.getActivityId(), ids);
                requestSync(transaction, stack);
            }
            case CHANGE_NOT_SET -> throw Lookups.invalidArgument();
        }
        return CommandResults.ofId(stack);
    }

    /**
     * Returns a stack's choice.
     *
     * @throws CommandException if it has neither that nor a service
     */
    public static StackProtection require(ClusterState state, String stack) {
        if (StackLabels.isProject(stack)) {
            if (ProtectedProjects.recipe(state, stack).isEmpty()
                    && Project.named(state, StackLabels.appName(stack)).isEmpty()) {
                throw new CommandException(
                        CommandException.Code.NOT_FOUND,
                        "no such project: " + StackLabels.appName(stack) + "; see \"skep app ls\"");
            }
        } else if (!ProtectedMounts.isProtected(state, stack)
                && StackUpdates.services(state, stack).isEmpty()) {
            throw new CommandException(
                    CommandException.Code.NOT_FOUND, "no such stack: " + stack + "; see \"skep stack ls\"");
        }
        return ProtectedMounts.choice(state, stack);
    }

    /** Repeating the command retries what has failed, and covers the volumes again that a command had left out. */
    private static void enable(Transaction transaction, String stack, ProtectionSettings settings) {
        ClusterState state = transaction.state();
        ProtectionOptions.check(state, settings);
        store(
                transaction,
                stack,
                require(state, stack).toBuilder().setSettings(settings).build());
        for (VolumeRecord volume : state.volumes().values()) {
            if (volume.getProtection().getStack().equals(stack)) {
                VolumeRecord.Builder next = volume.toBuilder();
                next.getProtectionBuilder().clearOverridden().clearRequested();
                if (volume.hasReplication()) {
                    next.getReplicationBuilder().clearError().clearFailedAt();
                }
                transaction.put(Kind.VOLUME, next.build());
            }
        }
    }

    /** The converted directory may have been the last data that kept the app from being synchronous. */
    private static void requestSync(Transaction transaction, String stack) {
        StackProtection choice = ProtectedMounts.choice(transaction.state(), stack);
        if (!choice.hasSettings() || choice.getSettings().getMethod() == ProtectionSettings.Method.PERIODIC) {
            return;
        }
        StackProtection.Builder next = choice.toBuilder();
        next.getSettingsBuilder().setMethod(ProtectionSettings.Method.SYNC);
        store(transaction, stack, next.build());
        for (VolumeRecord volume : transaction.state().volumes().values()) {
            if (volume.getProtection().getStack().equals(stack)) {
                transaction.put(
                        Kind.VOLUME,
                        volume.toBuilder()
                                .setProtection(
                                        volume.getProtection().toBuilder().clearRequested())
                                .build());
            }
        }
    }

    private static void measured(Transaction transaction, String name, DataMeasurement data) {
        VolumeRecord volume = transaction.state().volumes().get(name);
        if (volume != null && volume.getProtection().getUnmeasured()) {
            transaction.put(
                    Kind.VOLUME,
                    volume.toBuilder()
                            .setProtection(volume.getProtection().toBuilder()
                                    .clearUnmeasured()
                                    .setMeasurement(data))
                            .build());
        }
    }

    /**
     * Applies a new value of {@link SkepLabel#PROTECT}. A missing label changes nothing, because the docker CLI leaves
     * it out.
     *
     * @param before the default instance for a new service
     */
    public static void followLabel(Transaction transaction, ServiceSpec before, ServiceSpec after) {
        String key = SkepLabel.PROTECT.key();
        String value = after.getAnnotations().getLabelsMap().get(key);
        if (value == null || value.equals(before.getAnnotations().getLabelsMap().get(key))) {
            return;
        }
        String stack = StackUpdates.stackOf(after.getAnnotations());
        StackProtection present = ProtectedMounts.choice(transaction.state(), stack);
        ProtectionSettings settings = ProtectionOptions.ofLabel(value, present);
        if (!StackLabels.isProject(stack) && !value.equals(present.getLabel())) {
            // With one node, the standby may have yet to join.
            if (settings != null && transaction.state().nodes().size() > 1) {
                ProtectionOptions.check(transaction.state(), settings);
            }
            StackProtection.Builder choice = StackProtection.newBuilder().setLabel(value);
            store(transaction, stack, (settings == null ? choice : choice.setSettings(settings)).build());
        }
    }

    /** Lets a command for one volume's replication win over its stack's protection, unless it mixes the methods. */
    public static void followCommand(Transaction transaction, UpdateVolume change) {
        VolumeRecord volume = transaction.state().volumes().get(change.getName());
        if (volume != null
                && !volume.getProtection().getStack().isEmpty()
                && (change.hasReplicate()
                        || change.getPeriodic().hasEnable()
                        || change.getPeriodic().hasDisable())) {
            if (change.getReplicate() && !AppMethod.isSync(volume)) {
                requireNoOther(transaction.state(), volume, AppMethod::isPeriodic, "sync");
            } else if (change.getPeriodic().hasEnable() && !volume.hasPeriodicWish()) {
                requireNoOther(transaction.state(), volume, AppMethod::isSync, "periodic");
            }
            transaction.put(
                    Kind.VOLUME,
                    volume.toBuilder()
                            .setProtection(volume.getProtection().toBuilder()
                                    .setOverridden(true)
                                    .clearMethod()
                                    .clearReason()
                                    .clearUnmeasured())
                            .build());
        }
    }

    private static void requireNoOther(
            ClusterState state, VolumeRecord volume, Predicate<VolumeRecord> hasOtherMethod, String method) {
        String stack = volume.getProtection().getStack();
        ProtectionScope scope = ProtectionScope.of(state, stack);
        List<VolumeRecord> data = scope.written(state, scope.volumes(state));
        if (!StackLabels.isProject(stack)
                && data.contains(volume)
                && data.stream().anyMatch(other -> !other.equals(volume) && hasOtherMethod.test(other))) {
            throw new CommandException(
                    CommandException.Code.FAILED_PRECONDITION,
                    "cannot give volume " + volume.getName() + " another method than the rest of "
                            + StackLabels.title(stack) + ": a failover would bring back data of two moments; run \""
                            + StackLabels.command("protect --method " + method, stack) + "\"");
        }
    }

    static void store(Transaction transaction, String stack, StackProtection choice) {
        if (!choice.equals(ProtectedMounts.choice(transaction.state(), stack))) {
            Cluster.Builder cluster = Lookups.requireCluster(transaction.state()).toBuilder();
            transaction.put(
                    Kind.CLUSTER,
                    (choice.equals(StackProtection.getDefaultInstance())
                                    ? cluster.removeStackProtections(stack)
                                    : cluster.putStackProtections(stack, choice))
                            .build());
        }
    }
}
