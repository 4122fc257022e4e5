package io.skep.control.deployment.update;

import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.common.volume.MountLabels;
import io.skep.control.access.CallerPermissions;
import io.skep.control.access.VolumeFilePolicy;
import io.skep.control.data.DataUsers;
import io.skep.control.data.mount.ManagedBinds;
import io.skep.control.data.mount.MountData;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.data.mount.VolumeKinds;
import io.skep.control.data.pin.BackupMountPinner;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.AnonymousVolume;
import io.skep.wire.DataRecord;
import io.skep.wire.Mount;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeSettings;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Accounts for every place that a stack's new version can write to: it is copied, disposable or an obstacle. */
final class WritableData {
    private static final String ON_HOST = "it is a path of the host; use a volume, mount it read-only";
    private static final String PER_NODE = "each node or task has its own volume; use a pinned volume";
    private static final String WITH_DRIVER = "a driver or a device stores it; use a pinned volume";

    private final ClusterState before;
    private final StackUpdate update;
    private final Map<String, Set<String>> users;
    private final Map<String, VolumeRecord> volumes = new TreeMap<>();
    private final Map<String, Set<String>> anonymous = new TreeMap<>();
    private final List<String> hostPaths = new ArrayList<>();
    private final Set<String> obstacles = new LinkedHashSet<>();
    private final Map<String, String> refused = new TreeMap<>();

    /** @param after the state with the new specs */
    WritableData(ClusterState before, ClusterState after, StackUpdate update) {
        this.before = before;
        this.update = update;
        this.users = DataUsers.serviceNames(before);
        for (Service service : StackUpdates.services(before, update.getStack())) {
            // Each run of a job has new volumes.
            if (!TaskStates.isJob(service)) {
                addAnonymousVolumes(
                        service, Objects.requireNonNullElse(after.services().get(service.getId()), service));
            }
        }
        // Jobs come last, because they may write to the host paths that are copied for the services.
        StackUpdates.services(after, update.getStack()).stream()
                .sorted(Comparator.comparing(TaskStates::isJob))
                .forEach(this::addMounts);
    }

    /** Returns the volumes to copy, by name. */
    List<VolumeRecord> volumes() {
        return List.copyOf(volumes.values());
    }

    /**
     * Returns the targets of the volumes and binds that {@link ImageVolumeKeeper} has to label first, by service name.
     */
    Map<String, Set<String>> anonymousVolumes() {
        return anonymous;
    }

    List<String> obstacles() {
        return List.copyOf(obstacles);
    }

    /** Returns the places that cannot be copied as they are, each with the reason. */
    Map<String, String> uncopied() {
        Map<String, String> uncopied = new TreeMap<>(refused);
        anonymous.forEach((service, targets) ->
                targets.forEach(target -> uncopied.put(target + " of service " + service, "it is not pinned yet")));
        return uncopied;
    }

    /** Includes the slots that a service is about to get, whose volumes may have data from an earlier time. */
    static Set<NamedMount> mounts(ClusterState state, Service service) {
        Set<NamedMount> mounts = new LinkedHashSet<>(NamedMount.ofAllSlots(state, service));
        long slots = Math.max(
                service.getSpec().getReplicated().getReplicas(),
                service.getSpec().getReplicatedJob().getTotalCompletions());
        if (NamedMount.of(service, 1).stream().anyMatch(NamedMount::perSlot)) {
            for (long slot = 1; slot <= slots; slot++) {
                mounts.addAll(NamedMount.of(service, slot));
            }
        }
        return mounts;
    }

    private void addMounts(Service service) {
        Set<NamedMount> named = mounts(before, service);
        named.stream()
                .filter(each -> each.isWriter()
                        && (!each.isBind() || isManaged(service, each.mount()))
                        && !isAboutToBeKept(service, each)
                        && !MountData.of(each.mount())
                                .isDisposable(service.getSpec().getAnnotations()))
                .forEach(each -> addNamed(service, each));
        for (MountData data : MountData.declared(service)) {
            Mount mount = data.mount();
            boolean hasName = named.stream().anyMatch(each -> each.mount().equals(mount));
            String problem = switch (data) {
                case MountData.InMemory _, MountData.SystemFile _ -> null;
                case MountData.HostPath host -> isManaged(service, mount) ? null : onHost(service, host);
                case MountData.Named _, MountData.Anonymous _ ->
                    hasName || isImageVolumeOfNode(service, mount) ? null : PER_NODE;
                case MountData.External _ -> WITH_DRIVER;
            };
            if (problem != null && !mount.getReadonly()) {
                refuse(service, mount.getTarget(), problem);
            }
        }
    }

    private static boolean isManaged(Service service, Mount mount) {
        return ManagedBinds.lists(service.getSpec().getAnnotations(), mount.getTarget());
    }

    private @Nullable String onHost(Service service, MountData.HostPath host) {
        if (TaskStates.isJob(service)) {
            return hostPaths.stream().anyMatch(path -> (host.path() + "/").startsWith(path + "/")) ? null : ON_HOST;
        }
        return host.isDataBind() && !TaskStates.isGlobal(service) && MountLabels.isReplaceable(host.path())
                ? "it is a path of the host; to copy it, list it in the label " + SkepLabel.DATA_MOUNTS.key()
                : ON_HOST;
    }

    /** A bind that the update labels gets its record first. One that is new may have files on any node. */
    private void addUnpinnedBind(Service service, NamedMount bind) {
        Service present = before.services().get(service.getId());
        String target = MountLabels.normalized(bind.mount().getTarget());
        if (present != null
                && MountData.at(present.getSpec(), target) instanceof MountData.HostPath host
                && host.isBind()
                && host.path().equals(bind.hostPath())
                && BackupMountPinner.holder(before, service, bind) != null) {
            anonymous
                    .computeIfAbsent(DisplayFormat.serviceName(service), _ -> new TreeSet<>())
                    .add(target);
        } else {
            refuse(
                    service,
                    target,
                    "the service has not used " + bind.hostPath()
                            + " on one Skep node yet; start it with an ordinary deploy first");
        }
    }

    private void addNamed(Service service, NamedMount mount) {
        VolumeRecord volume = before.volumes().get(mount.name());
        if (mount.isBind()) {
            hostPaths.add(mount.hostPath());
            if (volume == null) {
                addUnpinnedBind(service, mount);
                return;
            }
        }
        String problem = volume == null ? withoutRecord(service, mount) : problem(volume);
        if (problem != null) {
            refuse(service, mount.mount().getTarget(), "volume " + mount.name() + " " + problem);
        } else if (volume != null && !volume.getNodeId().isEmpty()) {
            volumes.put(volume.getName(), volume);
        }
    }

    /** A volume that the update creates has nothing to copy. */
    private @Nullable String withoutRecord(Service service, NamedMount mount) {
        boolean getsRecord = VolumeKinds.asksForRecord(mount.mount())
                || mount.isKeptBy(service.getSpec())
                || (VolumeRecords.settings(before).getPolicy() == VolumeSettings.Policy.PINNED
                        && mount.followsPolicy(service.getSpec()));
        // The volume of a service that is down may have been removed.
        boolean exists = users.getOrDefault(mount.name(), Set.of()).stream()
                        .map(before.services()::byName)
                        .anyMatch(user -> user != null && !user.getDown())
                || update.getSurvey().getCopiesList().stream()
                        .anyMatch(copy -> copy.getName().equals(mount.name()));
        return getsRecord && !exists ? null : "is not pinned; pin it with an ordinary deploy first";
    }

    /** Returns why a volume can be neither copied nor restored, with a fix, or null. */
    @Nullable
    String problem(VolumeRecord volume) {
        Node owner = before.nodes().get(volume.getNodeId());
        if (volume.getKind() != VolumeRecord.Kind.PINNED) {
            return "is on shared storage; use a pinned volume";
        } else if (volume.getAmbiguous()) {
            return "exists on several nodes; choose one with \"skep volume adopt\"";
        } else if (users.getOrDefault(volume.getName(), Set.of()).stream()
                .map(before.services()::byName)
                .anyMatch(user -> user != null && !StackUpdates.stackOf(user).equals(update.getStack()))) {
            return "is also used outside the stack; put its services in one stack";
        } else if (NodeCapabilities.isWindows(owner)) {
            return "is on a Windows node; move its service to a stack without safe updates";
        } else if (owner != null && !NodeCapabilities.isSkep(owner)) {
            return "is on node " + DisplayFormat.name(owner)
                    + ", which runs Docker Engine; move the service to a Skep node";
        }
        return volume.getHostPath().isEmpty() ? null : hostPathProblem(volume, owner);
    }

    private @Nullable String hostPathProblem(VolumeRecord volume, @Nullable Node owner) {
        // A restore writes to the path, even if the caller changes only other services.
        String denial = update.hasCaller()
                ? VolumeFilePolicy.mountDenial(
                        before, CallerPermissions.of(CallerPermissions.access(before), update.getCaller()), volume)
                : null;
        if (denial != null) {
            return "may not be restored by you: " + denial;
        }
        DataRecord data = before.dataRecords().get(volume.getHostPath());
        if (owner != null && !NodeCapabilities.isSkep(owner)) {
            return "is on node " + DisplayFormat.name(owner)
                    + ", which runs Docker Engine and cannot copy host paths; move the service to a Skep node";
        } else if (data != null && data.getShared()) {
            return "is on shared storage; use a local disk";
        }
        return DataUsers.ofHostPath(before, volume).stream()
                .filter(user -> !StackUpdates.stackOf(user).equals(update.getStack()))
                .findAny()
                .map(_ -> "is also mounted outside the stack; put its services in one stack")
                .orElse(null);
    }

    /**
     * An anonymous volume that is not kept has data only while its task runs, and would lose it when that stops.
     *
     * @param wanted the service after the update, if it stays
     */
    private void addAnonymousVolumes(Service service, Service wanted) {
        List<String> targets = before.tasksOfService(service.getId()).stream()
                .filter(task -> !TaskStates.isTerminal(task))
                .flatMap(task -> task.getStatus().getContainer().getAnonymousVolumesList().stream()
                        .map(AnonymousVolume::getTarget)
                        .filter(target -> NamedMount.of(task).stream()
                                .noneMatch(named -> MountData.of(named.mount()).isAt(target)
                                        && before.volumes().get(named.name()) != null)))
                .filter(target -> !needsNoCopy(wanted, target))
                .toList();
        for (String target : new TreeSet<>(targets)) {
            if (ImageVolumeKeeper.canKeep(service.getSpec(), target)) {
                anonymous
                        .computeIfAbsent(DisplayFormat.serviceName(service), _ -> new TreeSet<>())
                        .add(MountLabels.normalized(target));
            } else {
                refuse(wanted, target, "it is an anonymous volume; use a pinned volume");
            }
        }
    }

    private boolean isAboutToBeKept(Service service, NamedMount mount) {
        return mount.isAnonymous()
                && anonymous
                        .getOrDefault(DisplayFormat.serviceName(service), Set.of())
                        .contains(MountLabels.normalized(mount.mount().getTarget()));
    }

    /** The file does not mention a volume of a global service's image. It outlives the update, without a copy. */
    private boolean isImageVolumeOfNode(Service service, Mount mount) {
        return service.getSpec().hasGlobal()
                && MountData.of(mount).isKeepable()
                && MountLabels.keepsVolumes(service.getSpec().getAnnotations().getLabelsMap())
                && mount.getVolumeOptions().getLabelsMap().equals(Map.of(StackLabels.NAMESPACE, update.getStack()));
    }

    private static boolean needsNoCopy(Service service, String target) {
        return MountData.at(service.getSpec(), target)
                .needsNoCopy(service.getSpec().getAnnotations());
    }

    private void refuse(Service service, String target, String problem) {
        if (!needsNoCopy(service, target)) {
            // The advice is for a safe update.
            refused.put(target + " of service " + DisplayFormat.serviceName(service), problem.split(";", 2)[0]);
            obstacles.add(target + " of service " + DisplayFormat.serviceName(service) + " cannot be copied: " + problem
                    + ", or list the path in the label " + SkepLabel.BACKUP_DISPOSABLE.key()
                    + " if it needs no rollback");
        }
    }
}
