package io.skep.control.data.protect;

import io.skep.common.label.StackLabels;
import io.skep.control.data.replica.SyncSupport;
import io.skep.control.data.volume.Replicas;
import io.skep.control.model.Nodes;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.ProtectionSettings;
import io.skep.wire.ProtectionSettings.Method;
import io.skep.wire.VolumeRecord;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Chooses one method for all data that an app writes. A replica has every write and a periodic copy does not, so a
 * failover with both would give the app data of two moments. An app that already has both keeps them until its owner
 * chooses one.
 */
public final class AppMethod {
    private final ClusterState state;
    private final ProtectionScope scope;
    private final List<VolumeRecord> data;
    private final List<VolumeRecord> synchronous;
    private final Map<String, MethodChoice> choices = new TreeMap<>();

    /**
     * Starts from what would suit each volume alone.
     *
     * @param volumes those of the scope that no other protection covers
     * @param isNew whether no node knows a volume yet
     */
    AppMethod(ClusterState state, ProtectionScope scope, List<VolumeRecord> volumes, Predicate<VolumeRecord> isNew) {
        this.state = state;
        this.scope = scope;
        this.data = scope.written(state, volumes);
        this.synchronous = data.stream()
                .filter(volume -> isSync(volume) && !cannotConvert(volume))
                .toList();
        ProtectionSettings settings = scope.settings().getMethod() == Method.AUTO && !synchronous.isEmpty()
                ? scope.settings().toBuilder().setMethod(Method.SYNC).build()
                : scope.settings();
        volumes.stream()
                .filter(this::isOpen)
                .forEach(volume ->
                        choices.put(volume.getName(), MethodChoice.of(state, volume, settings, isNew.test(volume))));
    }

    /** Returns whether a failover would give an app data of two moments. */
    public static boolean isMixed(ClusterState state, ProtectionScope scope) {
        return isMixed(scope.written(state, scope.volumes(state)));
    }

    private static boolean isMixed(List<VolumeRecord> data) {
        return data.stream().anyMatch(AppMethod::isSync) && data.stream().anyMatch(AppMethod::isPeriodic);
    }

    /** Returns how the owner gives a mixed app one method. */
    public static String wayToOne(ClusterState state, ProtectionScope scope) {
        List<String> alone = scope.volumes(state).stream()
                .filter(volume -> isSync(volume) && !isGoverned(volume))
                .map(VolumeRecord::getName)
                .toList();
        return "for one moment, run "
                + (alone.isEmpty() ? "" : "\"skep volume replicate --undo " + String.join(" ", alone) + "\", and then ")
                + "\"" + StackLabels.command("protect --method periodic", scope.stack()) + "\"";
    }

    /** The supervisor may have yet to see a label. */
    static boolean isSync(VolumeRecord volume) {
        return volume.getReplication().getWanted()
                || (MethodAssignment.isLabelled(volume)
                        && !volume.getReplication().getLabelled());
    }

    static boolean isPeriodic(VolumeRecord volume) {
        return volume.hasPeriodicWish() && !isSync(volume);
    }

    static boolean hasMethod(VolumeRecord volume) {
        return isSync(volume) || volume.hasPeriodicWish();
    }

    /** Returns whether the protection decides about a volume. */
    static boolean isGoverned(VolumeRecord volume) {
        return !volume.getProtection().getOverridden()
                && (!hasMethod(volume) || volume.getProtection().getMethod() != Method.AUTO);
    }

    private boolean isOpen(VolumeRecord volume) {
        Method requested = scope.settings().getMethod();
        return isGoverned(volume)
                && (!hasMethod(volume)
                        || cannotConvert(volume)
                        || (requested != Method.AUTO
                                && requested != volume.getProtection().getRequested()));
    }

    private boolean cannotConvert(VolumeRecord volume) {
        Node owner = state.nodes().get(volume.getNodeId());
        return volume.getReplication().getWanted()
                && !volume.getReplication().hasPair()
                && owner != null
                && SyncSupport.problem(owner) != null;
    }

    /** Returns the choice for each volume that needs one, by name. */
    Map<String, MethodChoice> choose() {
        if (choices.isEmpty() || scope.settings().getMethod() == Method.PERIODIC) {
            return choices;
        }
        VolumeRecord limit = data.stream()
                .filter(this::needsPeriodic)
                .min(Comparator.comparing(volume -> volume.getHostPath().isEmpty()))
                .orElse(null);
        if (limit != null) {
            follow(limit);
        } else if (synchronous.isEmpty() && data.stream().anyMatch(this::isUndecided)) {
            replace(choice -> choice.method() == Method.SYNC, MethodChoice.OTHER_DATA);
        }
        return choices;
    }

    private boolean needsPeriodic(VolumeRecord volume) {
        MethodChoice choice = choices.get(volume.getName());
        return choice == null ? isPeriodic(volume) : choice.method() == Method.PERIODIC;
    }

    private boolean isUndecided(VolumeRecord volume) {
        MethodChoice choice = choices.get(volume.getName());
        return choice != null && choice.method() == Method.AUTO && (choice.isPending() || isPeriodic(volume));
    }

    /** Gives all data the method of a volume that cannot be synchronous. */
    private void follow(VolumeRecord limit) {
        MethodChoice together = MethodChoice.periodic("it is copied at the same moment as "
                + (limit.getHostPath().isEmpty() ? limit.getName() : limit.getHostPath()));
        replace(choice -> choice.method() == Method.SYNC || choice.isPending(), together);
        MethodChoice delay = delay();
        if (isMixed(data) || !synchronous.stream().allMatch(AppMethod::isGoverned)) {
            synchronous.forEach(volume -> choices.remove(volume.getName()));
        } else if (delay != null) {
            replace(_ -> true, delay);
        } else {
            synchronous.stream()
                    .filter(volume -> !needsPeriodic(volume))
                    .forEach(volume -> choices.put(volume.getName(), together));
        }
    }

    /** Giving up a replica restarts its tasks, and ends a failover that a lost node may need. */
    private @Nullable MethodChoice delay() {
        if (synchronous.stream().anyMatch(volume -> StackUpdates.isActive(state, volume.getStack()))) {
            return MethodChoice.DEPLOYING;
        }
        return synchronous.stream()
                .flatMap(volume ->
                        Stream.of(volume.getNodeId(), Replicas.pair(volume).getStandbyId()))
                .filter(id -> !id.isEmpty() && !Nodes.isReady(state, id))
                .findFirst()
                .map(id -> MethodChoice.open(
                        "node " + Nodes.name(state, id) + ", which has a replica of the app, is down"))
                .orElse(null);
    }

    private void replace(Predicate<MethodChoice> which, MethodChoice next) {
        data.forEach(volume ->
                choices.computeIfPresent(volume.getName(), (_, choice) -> which.test(choice) ? next : choice));
    }
}
