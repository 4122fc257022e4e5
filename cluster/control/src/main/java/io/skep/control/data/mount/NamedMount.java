package io.skep.control.data.mount;

import io.skep.common.EngineException;
import io.skep.common.label.SkepLabel;
import io.skep.common.template.TemplateContext;
import io.skep.common.volume.AnonymousVolumeNames;
import io.skep.common.volume.MountLabels;
import io.skep.common.volume.SharedVolumeTerms;
import io.skep.control.data.volume.AnonymousVolumes;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.wire.Annotations;
import io.skep.wire.Mount;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskSpec;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A mount of a local named volume whose name is the same on every node and for every task of a slot. Only these can be
 * pinned. The anonymous volumes of a slot count too, with the names that {@link AnonymousVolumes} gives them, and so do
 * the binds and image volumes that {@link BackupMounts}, {@link ManagedBinds} and {@link ProtectedMounts} list.
 *
 * @param name the volume's name, with its templates expanded
 * @param perSlot whether each slot has its own volume
 */
public record NamedMount(String name, boolean perSlot, Mount mount) {

    /** Returns the mounts of a task. */
    public static List<NamedMount> of(Task task) {
        String serviceId = TaskStates.specServiceId(task);
        return of(task.getSpec(), serviceId, task.getServiceAnnotations(), task.getSlot());
    }

    /** Returns the mounts that a service's current spec gives a slot. */
    public static List<NamedMount> of(Service service, long slot) {
        return of(service.getSpec().getTask(), service.getId(), ProtectedMounts.annotations(service), slot);
    }

    /** Returns the mounts of a service's current spec, for all slots that it has. Anonymous ones count if kept. */
    public static List<NamedMount> ofAllSlots(ClusterState state, Service service) {
        List<NamedMount> first = of(service, TaskStates.isGlobal(service) ? 0 : 1);
        if (first.stream().noneMatch(NamedMount::perSlot)) {
            return first;
        }
        Set<NamedMount> all = new LinkedHashSet<>(
                first.stream().filter(mount -> !mount.perSlot()).toList());
        ServiceSlots.of(state, service).forEach(slot -> all.addAll(of(service, slot)));
        all.removeIf(mount -> mount.isAnonymous()
                && !mount.isKeptBy(service.getSpec())
                && !ProtectedMounts.lists(service, mount.mount().getTarget())
                && state.volumes().get(mount.name()) == null);
        return List.copyOf(all);
    }

    private static List<NamedMount> of(TaskSpec spec, String serviceId, Annotations service, long slot) {
        if (!mayHaveAny(spec, service)) {
            return List.of();
        }
        List<NamedMount> found = new ArrayList<>();
        for (Mount mount : spec.getContainer().getMountsList()) {
            if (!MountData.isLocalVolume(mount)) {
                continue;
            }
            NamedMount named = switch (MountData.of(mount)) {
                case MountData.Named _ -> expanded(mount, serviceId, service, slot);
                case MountData.Anonymous volume
                when slot != 0 && volume.isKeepable() -> anonymous(service, slot, mount);
                default -> null;
            };
            if (named != null) {
                found.add(named);
            }
        }
        // Slot 0 is also the first of a job, whose binds only protection lists.
        if ((slot != 0 || service.containsLabels(SkepLabel.PROTECT_MOUNTS.key())) && isLabelled(service)) {
            MountData.listedImageVolumes(spec, service).forEach(mount -> found.add(anonymous(service, slot, mount)));
            spec.getContainer().getMountsList().stream()
                    .filter(mount ->
                            MountData.of(mount) instanceof MountData.HostPath host && host.isRequested(service))
                    .forEach(mount -> found.add(
                            new NamedMount(BackupMounts.bindName(service.getName(), mount.getSource()), false, mount)));
        }
        return found;
    }

    private static NamedMount anonymous(Annotations service, long slot, Mount mount) {
        return new NamedMount(AnonymousVolumeNames.of(service.getName(), slot, mount.getTarget()), true, mount);
    }

    /** A cheap pre-check, which returns false for most tasks without mounts. */
    public static boolean mayHaveAny(Task task) {
        return mayHaveAny(task.getSpec(), task.getServiceAnnotations());
    }

    public static boolean mayHaveAny(Service service) {
        return service.getProtectedMountsCount() > 0
                || mayHaveAny(service.getSpec().getTask(), service.getSpec().getAnnotations());
    }

    private static boolean mayHaveAny(TaskSpec spec, Annotations service) {
        return spec.getContainer().getMountsCount() > 0 || service.containsLabels(SkepLabel.BACKUP_MOUNTS.key());
    }

    public static boolean isLabelled(Annotations service) {
        return service.containsLabels(SkepLabel.BACKUP_MOUNTS.key())
                || service.containsLabels(SkepLabel.DATA_MOUNTS.key())
                || service.containsLabels(SkepLabel.PROTECT_MOUNTS.key());
    }

    public static @Nullable NamedMount of(Mount mount, String serviceId, Annotations service, long slot) {
        return MountData.of(mount) instanceof MountData.Named ? expanded(mount, serviceId, service, slot) : null;
    }

    private static @Nullable NamedMount expanded(Mount mount, String serviceId, Annotations service, long slot) {
        String source = mount.getSource();
        if (!source.contains("{{")) {
            return new NamedMount(source, false, mount);
        }
        try {
            // Comparing expansions also covers templates that reach a field through variables or functions.
            String name = expand(source, serviceId, service, slot, "a");
            return name.isEmpty() || !name.equals(expand(source, serviceId, service, slot, "bb"))
                    ? null
                    : new NamedMount(name, !name.equals(expand(source, serviceId, service, slot + 1, "a")), mount);
        } catch (EngineException e) {
            // The node rejects the task with this error.
            return null;
        }
    }

    private static String expand(String source, String serviceId, Annotations service, long slot, String varying) {
        return new TemplateContext(
                        serviceId,
                        service.getName(),
                        service.getLabelsMap(),
                        varying,
                        varying,
                        varying,
                        varying,
                        varying,
                        varying,
                        slot == 0 ? varying : Long.toUnsignedString(slot))
                .expand("mounts", source, Map.of());
    }

    public boolean isAnonymous() {
        return mount.getSource().isEmpty();
    }

    public boolean isBind() {
        return !MountData.isLocalVolume(mount);
    }

    /** Returns the source of a bind, or else the empty string, as {@code VolumeRecord} has it. */
    public String hostPath() {
        return isBind() ? MountLabels.normalized(mount.getSource()) : "";
    }

    public boolean isEphemeral() {
        return VolumeKinds.label(mount).equals(VolumeKinds.EPHEMERAL);
    }

    public boolean isShared() {
        return VolumeKinds.label(mount).equals(SharedVolumeTerms.SHARED);
    }

    public boolean isWriter() {
        return !mount.getReadonly();
    }

    /** Returns whether several tasks of a service write to this volume at the same time. */
    public boolean hasSeveralWriters(ServiceSpec spec) {
        return isWriter()
                && switch (spec.getModeCase()) {
                    case REPLICATED -> !perSlot && spec.getReplicated().getReplicas() > 1;
                    case REPLICATED_JOB -> !perSlot && spec.getReplicatedJob().getMaxConcurrent() > 1;
                    case GLOBAL, GLOBAL_JOB -> true;
                    case MODE_NOT_SET -> false;
                };
    }

    /** Returns whether the policy {@code pinned} applies to this mount of a service. */
    public boolean followsPolicy(ServiceSpec spec) {
        return !isAnonymous()
                && !isBind()
                && VolumeKinds.label(mount).isEmpty()
                && isWriter()
                && !hasSeveralWriters(spec);
    }

    /**
     * Returns whether the service's label {@link SkepLabel#VOLUMES} or {@link SkepLabel#BACKUP_MOUNTS} pins this
     * volume.
     */
    public boolean isKeptBy(ServiceSpec spec) {
        if (isAnonymous()) {
            return MountData.of(mount).outlivesTask(spec);
        }
        return MountLabels.keepsVolumes(spec.getAnnotations().getLabelsMap())
                && (followsPolicy(spec) || isCommonIn(spec));
    }

    /** Returns whether a service declares that other services use this volume with it. */
    public boolean isCommonIn(ServiceSpec spec) {
        return VolumeKinds.label(mount).isEmpty()
                && !isBind()
                && MountLabels.entries(spec.getAnnotations().getLabelsMap(), SkepLabel.VOLUMES_COMMON.key())
                        .contains(name);
    }

    /** Returns whether a bind has a record for protection alone, which must not send a library into the backups. */
    public static boolean isOnlyProtected(Service service, NamedMount mount) {
        return mount.isBind()
                && MountData.of(mount.mount()) instanceof MountData.HostPath host
                && !host.isRequested(service.getSpec().getAnnotations());
    }

    /** Like {@link #of}, but a service that is scaled to zero has its first slot, and those that have left volumes. */
    public static Set<Long> slotsWithData(ClusterState state, Service service) {
        Set<Long> slots = ServiceSlots.of(state, service);
        if (slots.isEmpty() && !TaskStates.isGlobal(service)) {
            // The bound is for a template that gives many slots one name.
            for (long slot = 1;
                    slot == 1 || (slot <= state.volumes().size() + 1 && hasVolume(state, service, slot));
                    slot++) {
                slots.add(slot);
            }
        }
        return slots;
    }

    private static boolean hasVolume(ClusterState state, Service service, long slot) {
        return of(service, slot).stream()
                .anyMatch(mount -> mount.perSlot() && state.volumes().get(mount.name()) != null);
    }
}
