package io.skep.control.data.pin;

import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.common.volume.MountLabels;
import io.skep.control.data.DataUsers;
import io.skep.control.data.activity.Activities;
import io.skep.control.data.mount.BackupMounts;
import io.skep.control.data.mount.ManagedBinds;
import io.skep.control.data.mount.MountData;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.data.mount.ProtectedMounts;
import io.skep.control.data.volume.HostPathMoves;
import io.skep.control.data.volume.VolumeAdoption;
import io.skep.control.model.IdSource;
import io.skep.control.model.Loop;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Annotations;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Applies the labels {@link SkepLabel#BACKUP_MOUNTS} and {@link SkepLabel#DATA_MOUNTS}, and {@link ProtectedMounts}:
 * copies them to a service's tasks, so that they restart none, and creates and removes the records of binds.
 *
 * <p>A bind gets its record once a task has started with it, which shows the node that has the data, and only while all
 * tasks are on that node. It ignores the transaction's budget, because {@link VolumePinner} must not get ahead of it.
 */
public final class BackupMountPinner implements Loop {
    private static final List<String> LABELS =
            List.of(SkepLabel.BACKUP_MOUNTS.key(), SkepLabel.DATA_MOUNTS.key(), SkepLabel.PROTECT_MOUNTS.key());

    private final IdSource ids;
    private final Set<String> relabelledServices = new TreeSet<>();
    private final Set<String> servicesToCheck = new TreeSet<>();
    private final Set<String> unlistedBinds = new TreeSet<>();
    private final List<VolumeRecord> relocated = new ArrayList<>();

    public BackupMountPinner(ClusterState state, IdSource ids) {
        this.ids = ids;
        state.services().values().stream()
                .filter(service -> !binds(service).isEmpty())
                .forEach(service -> servicesToCheck.add(service.getId()));
        // These outlast their mounts for as long as a standby takes to delete its copy.
        state.volumes().values().stream()
                .filter(volume -> volume.hasPeriodic() && isUnlisted(state, volume))
                .forEach(volume -> unlistedBinds.add(volume.getName()));
    }

    private static boolean isUnlisted(ClusterState state, VolumeRecord volume) {
        int end = volume.getHostPath().isEmpty()
                ? -1
                : volume.getName().lastIndexOf(BackupMounts.bindName("", volume.getHostPath()));
        Service service =
                end < 0 ? null : state.services().byName(volume.getName().substring(0, end));
        return service != null
                && binds(service).stream().noneMatch(bind -> bind.name().equals(volume.getName()));
    }

    private static List<NamedMount> binds(Service service) {
        return NamedMount.isLabelled(ProtectedMounts.annotations(service))
                ? NamedMount.of(service, 1).stream().filter(NamedMount::isBind).toList()
                : List.of();
    }

    private static Map<String, String> labels(Annotations service) {
        Map<String, String> labels = new TreeMap<>();
        LABELS.forEach(key -> labels.put(key, service.getLabelsOrDefault(key, "")));
        labels.values().removeIf(String::isEmpty);
        return labels;
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        if (event.before() instanceof Service before && event.after() instanceof Service after) {
            if (!labels(ProtectedMounts.annotations(before)).equals(labels(ProtectedMounts.annotations(after)))) {
                relabelledServices.add(after.getId());
                servicesToCheck.add(after.getId());
            }
            binds(before).forEach(bind -> unlistedBinds.add(bind.name()));
            binds(after).forEach(bind -> unlistedBinds.remove(bind.name()));
        } else if (event.after() instanceof Service created) {
            binds(created).forEach(bind -> unlistedBinds.remove(bind.name()));
        } else if (event.after() instanceof Task task) {
            check(task);
        } else if (event.before() instanceof VolumeRecord before && event.after() instanceof VolumeRecord after) {
            if (!before.getHostPath().isEmpty() && !before.getNodeId().equals(after.getNodeId())) {
                relocated.add(before);
            }
        } else if (event.before() instanceof Node before
                && event.after() instanceof Node after
                && NodeCapabilities.isSkep(before) != NodeCapabilities.isSkep(after)) {
            state.tasksOfNode(after.getId()).forEach(this::check);
        }
    }

    private void check(Task task) {
        if (NamedMount.isLabelled(task.getServiceAnnotations())) {
            servicesToCheck.add(task.getServiceId());
        }
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        relocated.forEach(before -> HostPathMoves.follow(transaction, now, before));
        relocated.clear();
        for (String name : List.copyOf(unlistedBinds)) {
            VolumeRecord volume = transaction.state().volumes().get(name);
            if (volume != null
                    && volume.hasPeriodicWish()
                    && !volume.getHostPath().isEmpty()) {
                // The record goes once the standby has deleted its copy.
                transaction.put(
                        Kind.VOLUME, volume.toBuilder().clearPeriodicWish().build());
            } else if (!Activities.needRecord(transaction.state(), name)) {
                unlistedBinds.remove(name);
                if (volume != null && !volume.getHostPath().isEmpty()) {
                    transaction.remove(Kind.VOLUME, name);
                }
            }
        }
        for (String id : servicesToCheck) {
            Service service = transaction.state().services().get(id);
            if (service != null) {
                if (relabelledServices.contains(id)) {
                    relabel(transaction, service);
                }
                binds(service).forEach(bind -> pin(transaction, service, bind));
            }
        }
        servicesToCheck.clear();
        relabelledServices.clear();
    }

    /** Includes the terminated tasks, of which the latest may have a slot's anonymous volume. */
    private static void relabel(Transaction transaction, Service service) {
        Map<String, String> labels = labels(ProtectedMounts.annotations(service));
        for (Task task : List.copyOf(transaction.state().tasksOfService(service.getId()))) {
            if (!labels(task.getServiceAnnotations()).equals(labels)) {
                Task.Builder changed = task.toBuilder();
                LABELS.forEach(changed.getServiceAnnotationsBuilder()::removeLabels);
                changed.getServiceAnnotationsBuilder().putAllLabels(labels);
                transaction.put(Kind.TASK, changed.build());
            }
        }
    }

    private static List<Task> tasks(ClusterState state, Service service, NamedMount bind) {
        return state.tasksOfService(service.getId()).stream()
                .filter(task -> VolumeAdoption.isAssigned(task)
                        && !TaskStates.isStopped(state, task)
                        && MountData.fixedBinds(task.getSpec())
                                .anyMatch(mount -> MountLabels.normalized(mount.getSource())
                                        .equals(bind.hostPath())))
                .toList();
    }

    /** Returns the one node on which a service uses a bind, or has last used it, if that can own it; or else null. */
    public static @Nullable Node holder(ClusterState state, Service service, NamedMount bind) {
        List<Task> tasks = tasks(state, service, bind);
        boolean stopped = tasks.isEmpty()
                && (ManagedBinds.lists(
                                service.getSpec().getAnnotations(), bind.mount().getTarget())
                        || ProtectedMounts.lists(service, bind.mount().getTarget()));
        List<String> nodeIds = stopped
                ? DataUsers.lastNodes(state, service, bind.hostPath())
                : tasks.stream().map(Task::getNodeId).distinct().toList();
        Node node = nodeIds.size() == 1 ? state.nodes().get(nodeIds.getFirst()) : null;
        return node != null
                        && NodeCapabilities.isSkep(node)
                        && (stopped || tasks.stream().anyMatch(TaskStates::hasRun))
                ? node
                : null;
    }

    private void pin(Transaction transaction, Service service, NamedMount bind) {
        ClusterState state = transaction.state();
        Node node = state.volumes().get(bind.name()) == null ? holder(state, service, bind) : null;
        if (node == null) {
            return;
        }
        VolumeRecord volume = VolumeRecord.newBuilder()
                .setName(bind.name())
                .setUid(ids.nextId())
                .setGeneration(1)
                .setStack(service.getSpec().getAnnotations().getLabelsOrDefault(StackLabels.NAMESPACE, ""))
                .setHostPath(bind.hostPath())
                .setNodeId(node.getId())
                .setNodeName(Nodes.name(state, node.getId()))
                .setData(VolumeRecord.Data.ESTABLISHED)
                .build();
        VolumeAdoption.claim(transaction, transaction.put(Kind.VOLUME, volume), tasks(state, service, bind), _ -> true);
    }

    @Override
    public @Nullable Instant nextWake() {
        return null;
    }
}
