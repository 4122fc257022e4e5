package io.skep.control.data.protect;

import io.skep.apitypes.finding.Finding.Subject;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.data.mount.ProtectedMounts;
import io.skep.control.data.mount.VolumeKinds;
import io.skep.control.data.replica.FreshReplicas;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.Replicas;
import io.skep.control.model.IdSource;
import io.skep.control.model.Lookups;
import io.skep.control.model.StackUpdates;
import io.skep.control.status.notification.NotificationOutbox;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.ProtectionSettings;
import io.skep.wire.ProtectionSettings.Method;
import io.skep.wire.Service;
import io.skep.wire.StackProtection;
import io.skep.wire.StackUpdate;
import io.skep.wire.VolumeProtection;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeRecordOrBuilder;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Turns replication or periodic copies on for the data of protected stacks, and off again. It serves one turn. */
final class MethodAssignment {
    private final Transaction transaction;
    private final Instant now;
    private final IdSource ids;
    private final ClusterState state;
    private final List<ProtectionScope> all;

    /** By volume name. A volume's own stack comes before those that depend on it. */
    private final Map<String, ProtectionScope> scopes = new HashMap<>();

    /** By the name of each mounted record: whether it has that for protection alone. */
    private final Map<String, Boolean> onlyProtected = new HashMap<>();

    private final Set<String> unwanted = new HashSet<>();

    MethodAssignment(Transaction transaction, Instant now, IdSource ids) {
        this.transaction = transaction;
        this.now = now;
        this.ids = ids;
        this.state = transaction.state();
        this.all = ProtectionScope.all(state);
        for (ProtectionScope scope : all) {
            for (VolumeRecord volume : scope.volumes(state)) {
                scopes.merge(
                        volume.getName(),
                        scope,
                        (first, next) -> next.stack().equals(volume.getStack()) ? next : first);
            }
            scope.mounts().stream()
                    .filter(mount -> mount.need() != MountNeed.Need.COPY)
                    .flatMap(mount -> mount.records(state).stream())
                    .forEach(volume -> unwanted.add(volume.getName()));
        }
        for (Service service : state.services().values()) {
            NamedMount.ofAllSlots(state, service)
                    .forEach(mount -> onlyProtected.merge(
                            mount.name(), NamedMount.isOnlyProtected(service, mount), Boolean::logicalAnd));
        }
    }

    void update() {
        Map<String, VolumeRecord> covered = new TreeMap<>();
        scopes.forEach((name, scope) -> covered.put(name, cover(Lookups.require(state, Kind.VOLUME, name), scope)));
        Map<String, MethodChoice> choices = new HashMap<>();
        for (ProtectionScope scope : all) {
            List<VolumeRecord> volumes = covered.values().stream()
                    .filter(volume -> volume.getProtection().getStack().equals(scope.stack()))
                    .toList();
            choices.putAll(new AppMethod(state, scope, volumes, this::isNew).choose());
            announceEndOfSync(scope, volumes, choices);
        }
        for (VolumeRecord volume : state.volumes().values()) {
            ProtectionScope scope = scopes.get(volume.getName());
            if (scope == null && !volume.hasProtection()) {
                continue;
            }
            VolumeRecord.Builder next = covered.getOrDefault(volume.getName(), volume).toBuilder();
            if (scope != null) {
                assign(next, scope.settings(), choices.get(volume.getName()));
            } else if (isReleased(volume)) {
                turnOff(next);
                next.getProtectionBuilder().clearStack().clearStandbyId().clearOverridden();
            }
            next.getProtectionBuilder()
                    .setWithoutBackup(onlyProtected.getOrDefault(
                            volume.getName(), volume.getProtection().getWithoutBackup()));
            if (next.getProtection().equals(VolumeProtection.getDefaultInstance())) {
                next.clearProtection();
            }
            if (!next.build().equals(volume)) {
                VolumeRecord stored = transaction.put(Kind.VOLUME, next.build());
                if (stored.getProtection().getMethod() == Method.SYNC && isNew(stored)) {
                    FreshReplicas.begin(transaction, stored, ids, now);
                }
            }
        }
        ProtectedMounts.choices(state).keySet().stream()
                .sorted()
                .filter(this::isObsolete)
                .forEach(stack -> ProtectionCommands.store(transaction, stack, StackProtection.getDefaultInstance()));
    }

    /**
     * Data keeps its copies when its stack is removed or stops depending on it. But a path that a running stack has
     * given up may be deleted, which would fail the passes of its whole set.
     */
    private boolean isReleased(VolumeRecord volume) {
        String stack = volume.getProtection().getStack();
        return !ProtectedMounts.isProtected(state, stack)
                || unwanted.contains(volume.getName())
                || (!volume.getHostPath().isEmpty()
                        && !onlyProtected.containsKey(volume.getName())
                        && hasJustDeployed(stack));
    }

    /** A stack is removed and deployed one service at a time, so only a deployment's result counts. */
    private boolean hasJustDeployed(String stack) {
        return transaction.events().stream()
                .anyMatch(event -> event.after() instanceof StackUpdate update
                        && update.getStack().equals(stack)
                        && update.getPhase() == StackUpdate.Phase.SUCCEEDED
                        && event.before() instanceof StackUpdate before
                        && !before.hasFinishedAt());
    }

    private boolean isObsolete(String stack) {
        List<Service> services = StackUpdates.services(state, stack);
        return ProtectedMounts.isProtected(state, stack)
                ? services.isEmpty()
                        && !StackUpdates.isActive(state, stack)
                        && state.volumes().values().stream()
                                .noneMatch(volume ->
                                        volume.getProtection().getStack().equals(stack))
                : services.stream()
                        .noneMatch(
                                service -> service.getSpec().getAnnotations().containsLabels(SkepLabel.PROTECT.key()));
    }

    /** Puts a volume under a protection, and settles whether that or the volume's label decides. */
    private VolumeRecord cover(VolumeRecord stored, ProtectionScope scope) {
        VolumeRecord.Builder volume = stored.toBuilder();
        VolumeProtection.Builder protection = volume.getProtectionBuilder()
                .setStack(scope.stack())
                .setStandbyId(
                        ProtectionOptions.periodic(state, scope.settings()).getStandbyId());
        if (isLabelled(volume) && AppMethod.isSync(stored) && !protection.getOverridden()) {
            turnOff(volume);
        } else if (volume.getReplication().getLabelled()
                && volume.getReplication().getWanted()
                && !isLabelled(volume)) {
            // The protection takes over from the label, whose removal would otherwise delete the replicas.
            volume.getReplicationBuilder().clearLabelled();
            protection.setMethod(Method.SYNC).clearOverridden();
        }
        return volume.build();
    }

    /** Nobody has asked for this, and a failover loses writes from now on. */
    private void announceEndOfSync(
            ProtectionScope scope, List<VolumeRecord> volumes, Map<String, MethodChoice> choices) {
        List<String> reasons = volumes.stream()
                .filter(Replicas::isReplicated)
                .filter(AppMethod::isSync)
                .flatMap(volume -> Stream.ofNullable(choices.get(volume.getName()))
                        .filter(choice -> choice.method() == Method.PERIODIC)
                        .map(choice -> volume.getName() + ": " + choice.reason()))
                .toList();
        if (!reasons.isEmpty() && scope.settings().getMethod() != Method.PERIODIC) {
            NotificationOutbox.announce(
                    transaction,
                    now,
                    Subject.stack(scope.stack()),
                    StackLabels.title(scope.stack())
                            + ": changes to periodic copies, so a failover loses the latest writes",
                    reasons,
                    "see its plan\n" + StackLabels.command("protect --dry-run", scope.stack()));
        }
    }

    private void assign(VolumeRecord.Builder volume, ProtectionSettings settings, @Nullable MethodChoice choice) {
        if (!AppMethod.isGoverned(volume.build())) {
            return;
        } else if (choice != null && (choice.method() != Method.AUTO || !AppMethod.hasMethod(volume.build()))) {
            apply(volume, settings, choice);
        }
        if (volume.getProtection().getMethod() == Method.PERIODIC) {
            volume.setPeriodicWish(ProtectionOptions.periodic(state, settings));
        } else if (Replicas.isReplicated(volume.build())) {
            volume.clearPeriodicWish();
        }
    }

    private static void apply(VolumeRecord.Builder volume, ProtectionSettings settings, MethodChoice choice) {
        VolumeRecord before = volume.build();
        turnOff(volume);
        if (choice.equals(MethodChoice.OTHER_DATA) && before.getProtection().hasMeasurement()) {
            volume.getProtectionBuilder().setMeasurement(before.getProtection().getMeasurement());
        }
        volume.getProtectionBuilder()
                .setMethod(choice.method())
                .setRequested(settings.getMethod())
                .setReason(choice.reason())
                .setUnmeasured(choice.equals(MethodChoice.UNMEASURED));
        if (choice.method() == Method.SYNC) {
            volume.getReplicationBuilder().setWanted(true);
            if (before.hasPeriodicWish() && PeriodicCopies.hasCopy(before)) {
                // The copies go on until the conversion has succeeded.
                volume.setPeriodicWish(before.getPeriodicWish());
            }
        }
    }

    /** Ends only what the protection has begun. */
    private static void turnOff(VolumeRecord.Builder volume) {
        Method method = volume.getProtection().getMethod();
        if (method == Method.PERIODIC) {
            volume.clearPeriodicWish();
        } else if (method == Method.SYNC && volume.hasReplication() && !isLabelled(volume)) {
            volume.clearPeriodicWish()
                    .getReplicationBuilder()
                    .clearWanted()
                    .clearError()
                    .clearFailedAt();
        }
        volume.getProtectionBuilder()
                .clearMethod()
                .clearRequested()
                .clearReason()
                .clearUnmeasured()
                .clearMeasurement();
    }

    static boolean isLabelled(VolumeRecordOrBuilder volume) {
        return volume.getLabelsOrDefault(SkepLabel.VOLUME.key(), "").equals(VolumeKinds.REPLICATED);
    }

    /** Returns whether the scheduler has given a volume its first node in this transaction. */
    private boolean isNew(VolumeRecord volume) {
        return volume.getData() == VolumeRecord.Data.NEW
                && !volume.getNodeId().isEmpty()
                && transaction.events().stream()
                        .anyMatch(event -> event.before() instanceof VolumeRecord before
                                && before.getName().equals(volume.getName())
                                && before.getNodeId().isEmpty());
    }
}
