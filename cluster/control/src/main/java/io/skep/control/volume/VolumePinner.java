package io.skep.control.volume;

import io.skep.common.MountLabels;
import io.skep.control.model.IdSource;
import io.skep.control.model.Loop;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.FeatureLevel;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Cluster;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeSettings;
import io.skep.wire.VolumeSurvey;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Creates the records of the volumes that the policy or a label pins, before their tasks are scheduled.
 *
 * <p>A record outlives its services and a change of the policy. This loop removes one only when every service that
 * mounts the volume labels it ephemeral.
 *
 * <p>It ignores the transaction's budget, because the scheduler must not get ahead of it. It writes one record per
 * volume, and one claim per running task of that volume.
 */
public final class VolumePinner implements Loop {
    static final String STACK_LABEL = "com.docker.stack.namespace";
    private static final int EXEMPT_MAX = 1000;

    private final IdSource ids;

    /** The IDs of the services that mount each name. Names with a slot number are not indexed. */
    private final Map<String, Set<String>> servicesByName = new HashMap<>();

    private final Set<String> servicesWithSlotNames = new TreeSet<>();

    /** These three are computed on demand and kept for one turn, by volume name and by service ID. */
    private @Nullable Map<String, List<Use>> slotUses;

    private final Map<String, Map<String, List<Task>>> tasksByService = new HashMap<>();
    private final Map<String, Set<String>> awaitedByService = new HashMap<>();

    /** The services whose spec has changed. Only they change existing records, so that a new leader changes none. */
    private final Set<String> changedServices = new HashSet<>();

    private final Set<String> servicesToCheck = new LinkedHashSet<>();
    private boolean checkAll = true;

    /** These two hold the surveys of the current step's commands. */
    private final Set<String> surveyedNodes = new HashSet<>();

    private final Map<String, List<VolumeSurvey.Copy>> surveyedCopies = new HashMap<>();

    public VolumePinner(ClusterState state, IdSource ids) {
        this.ids = ids;
        state.services().values().forEach(this::index);
    }

    @Override
    public void surveyed(VolumeSurvey survey) {
        surveyedNodes.addAll(survey.getNodeIdsList());
        for (VolumeSurvey.Copy copy : survey.getCopiesList()) {
            surveyedCopies
                    .computeIfAbsent(copy.getName(), _ -> new ArrayList<>())
                    .add(copy);
        }
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        if (event.kind() == Kind.SERVICE) {
            observeService((Service) event.before(), (Service) event.after());
        } else if (event.after() instanceof Task task) {
            if (event.before() == null && mayNeedRecord(state, task)) {
                servicesToCheck.add(task.getServiceId());
            }
        } else if (event.before() instanceof Cluster before && event.after() instanceof Cluster after) {
            checkAll |= before.getVolumes().getPolicy() != after.getVolumes().getPolicy()
                    || before.getFeatureLevel() != after.getFeatureLevel();
        }
    }

    private void observeService(@Nullable Service before, @Nullable Service after) {
        if (before != null && after != null && before.getSpec().equals(after.getSpec())) {
            return;
        }
        if (before != null) {
            servicesWithSlotNames.remove(before.getId());
            for (String name : fixedNames(before)) {
                Set<String> services = servicesByName.getOrDefault(name, new TreeSet<>());
                services.remove(before.getId());
                // The others may have been left with a single writer.
                servicesToCheck.addAll(services);
                changedServices.addAll(services);
                if (services.isEmpty()) {
                    servicesByName.remove(name);
                }
            }
        }
        if (after != null && NamedMount.mayHaveAny(after)) {
            index(after);
            servicesToCheck.add(after.getId());
            changedServices.add(after.getId());
        }
    }

    private void index(Service service) {
        if (NamedMount.of(service, 1).stream().anyMatch(NamedMount::perSlot)) {
            servicesWithSlotNames.add(service.getId());
        }
        for (String name : fixedNames(service)) {
            servicesByName.computeIfAbsent(name, _ -> new TreeSet<>()).add(service.getId());
        }
    }

    private static List<String> fixedNames(Service service) {
        return NamedMount.of(service, 1).stream()
                .filter(mount -> !mount.perSlot())
                .map(NamedMount::name)
                .toList();
    }

    /** Volumes with a fixed name get their record when the service changes. */
    private static boolean mayNeedRecord(ClusterState state, Task task) {
        if (!NamedMount.mayHaveAny(task)) {
            return false;
        }
        boolean byPolicy = VolumeRecords.settings(state).getPolicy() == VolumeSettings.Policy.PINNED;
        boolean kept = MountLabels.keepsVolumes(task.getServiceAnnotations().getLabelsMap())
                || task.getServiceAnnotations().containsLabels(BackupMounts.LABEL);
        return NamedMount.of(task).stream()
                .anyMatch(mount -> mount.perSlot()
                        && (NamedMount.asksForRecord(mount.mount())
                                || ((kept || (byPolicy && !mount.isAnonymous())) && !mount.isEphemeral()))
                        && state.volumes().get(mount.name()) == null);
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        if (checkAll) {
            checkAll = false;
            transaction.state().services().values().forEach(service -> servicesToCheck.add(service.getId()));
        }
        if (!servicesToCheck.isEmpty() && FeatureLevel.inUse(transaction.state()) >= FeatureLevel.VOLUMES) {
            for (String id : servicesToCheck) {
                Service service = transaction.state().services().get(id);
                if (service != null) {
                    check(transaction, now, service);
                }
            }
        }
        servicesToCheck.clear();
        changedServices.clear();
        slotUses = null;
        tasksByService.clear();
        awaitedByService.clear();
        surveyedNodes.clear();
        surveyedCopies.clear();
    }

    private void check(Transaction transaction, Instant now, Service service) {
        for (NamedMount mount : VolumeRecords.mounts(transaction.state(), service)) {
            VolumeRecord volume = transaction.state().volumes().get(mount.name());
            if (volume != null) {
                if (changedServices.contains(service.getId())) {
                    update(transaction, service, mount, volume);
                }
            } else if (mount.isAnonymous()) {
                AnonymousVolumes.adopt(
                        transaction,
                        newRecord(service, mount),
                        mount,
                        tasks(transaction.state(), Set.of(service.getId()), mount),
                        awaitsNode(transaction.state(), service, mount));
            } else if (NamedMount.asksForRecord(mount.mount()) || isPinnedByPolicy(transaction, service, mount)) {
                List<Task> tasks = tasks(transaction.state(), users(service, mount), mount);
                VolumeRecord.Builder created = newRecord(service, mount);
                // Existing local data is pinned instead, so that the label does not hide it behind an empty volume.
                if (mount.isShared()
                        && tasks.isEmpty()
                        && copies(mount).stream().allMatch(VolumeSurvey.Copy::getExempt)) {
                    transaction.put(
                            Kind.VOLUME,
                            created.setKind(VolumeRecord.Kind.SHARED).build());
                } else {
                    new VolumeAdoption(mount.name(), tasks)
                            .adopt(transaction, now, created, surveyedNodes, copies(mount));
                }
            }
        }
    }

    /** Returns the assigned tasks of some services that mount a volume. */
    private List<Task> tasks(ClusterState state, Set<String> serviceIds, NamedMount mount) {
        List<Task> tasks = new ArrayList<>();
        for (String id : serviceIds) {
            tasks.addAll(tasksByService
                    .computeIfAbsent(id, _ -> tasksByVolume(state, id))
                    .getOrDefault(mount.name(), List.of()));
        }
        return tasks;
    }

    private boolean awaitsNode(ClusterState state, Service service, NamedMount mount) {
        return awaitedByService
                .computeIfAbsent(
                        service.getId(),
                        id -> state.tasksOfService(id).stream()
                                .filter(task -> TaskStates.isDesired(task) && !VolumeAdoption.isAssigned(task))
                                .flatMap(task -> NamedMount.of(task).stream())
                                .map(NamedMount::name)
                                .collect(Collectors.toSet()))
                .contains(mount.name());
    }

    private VolumeRecord.Builder newRecord(Service service, NamedMount mount) {
        return VolumeRecord.newBuilder()
                .setName(mount.name())
                .setUid(ids.nextId())
                .setGeneration(1)
                .setStack(service.getSpec().getAnnotations().getLabelsOrDefault(STACK_LABEL, ""))
                .putAllLabels(mount.mount().getVolumeOptions().getLabelsMap());
    }

    private void update(Transaction transaction, Service service, NamedMount mount, VolumeRecord volume) {
        ClusterState state = transaction.state();
        if (mount.isEphemeral()) {
            if (!volume.hasHold()
                    && !SharedVolumeRules.isShared(volume)
                    && !anyUser(state, service, mount, use -> !use.mount().isEphemeral())) {
                transaction.remove(Kind.VOLUME, volume.getName());
                UnpinnedBackups.add(transaction, volume);
            }
            return;
        }
        // Services that share a volume may label it differently; the record changes only if none has its labels.
        if (!anyUser(state, service, mount, use -> labels(use.mount()).equals(volume.getLabelsMap()))) {
            transaction.put(
                    Kind.VOLUME,
                    volume.toBuilder().clearLabels().putAllLabels(labels(mount)).build());
        }
    }

    private static Map<String, String> labels(NamedMount mount) {
        return mount.mount().getVolumeOptions().getLabelsMap();
    }

    private boolean isPinnedByPolicy(Transaction transaction, Service service, NamedMount mount) {
        ClusterState state = transaction.state();
        Cluster cluster = state.cluster();
        if (cluster == null || !isPinnable(state, service, mount)) {
            return false;
        }
        List<String> exempt = new ArrayList<>(cluster.getVolumes().getExemptList());
        boolean was = exempt.contains(mount.name());
        boolean is = copies(mount).isEmpty() ? was : copies(mount).stream().anyMatch(VolumeSurvey.Copy::getExempt);
        if (is != was) {
            exempt.remove(mount.name());
            if (is) {
                exempt.add(mount.name());
            }
            Cluster.Builder changed = cluster.toBuilder();
            changed.getVolumesBuilder()
                    .clearExempt()
                    .addAllExempt(exempt.subList(Math.max(0, exempt.size() - EXEMPT_MAX), exempt.size()));
            transaction.put(Kind.CLUSTER, changed.build());
        }
        return !is;
    }

    private boolean isPinnable(ClusterState state, Service service, NamedMount mount) {
        ServiceSpec spec = service.getSpec();
        boolean byPolicy =
                VolumeRecords.settings(state).getPolicy() == VolumeSettings.Policy.PINNED && mount.followsPolicy(spec);
        if (!byPolicy && !mount.isKeptBy(spec)) {
            return false;
        }
        boolean oneWriter = !anyUser(
                state,
                service,
                mount,
                use -> use.mount().hasSeveralWriters(use.service().getSpec()));
        if (byPolicy && oneWriter) {
            return true;
        }
        // The label must restart nothing, so it leaves a volume alone that is in use on several nodes.
        return (mount.isCommonIn(spec) || (oneWriter && mount.isKeptBy(spec)))
                && !anyUser(state, service, mount, use -> TaskStates.isGlobal(use.service()))
                && tasks(state, users(service, mount), mount).stream()
                                .filter(task -> !TaskStates.isTerminal(task))
                                .map(Task::getNodeId)
                                .distinct()
                                .count()
                        <= 1;
    }

    private List<VolumeSurvey.Copy> copies(NamedMount mount) {
        return surveyedCopies.getOrDefault(mount.name(), List.of());
    }

    private record Use(Service service, NamedMount mount) {}

    private boolean anyUser(ClusterState state, Service service, NamedMount mount, Predicate<Use> wanted) {
        return wanted.test(new Use(service, mount))
                || uses(state, mount.name()).stream().anyMatch(wanted);
    }

    /** Returns the mounts of a volume in all services. */
    private List<Use> uses(ClusterState state, String name) {
        List<Use> uses = new ArrayList<>(slotUses(state).getOrDefault(name, List.of()));
        for (String id : servicesByName.getOrDefault(name, Set.of())) {
            Service user = state.services().get(id);
            if (user != null) {
                NamedMount.of(user, TaskStates.isGlobal(user) ? 0 : 1).stream()
                        .filter(mount -> mount.name().equals(name))
                        .forEach(mount -> uses.add(new Use(user, mount)));
            }
        }
        return uses;
    }

    private Map<String, List<Use>> slotUses(ClusterState state) {
        Map<String, List<Use>> known = slotUses;
        if (known == null) {
            known = new HashMap<>();
            for (String id : servicesWithSlotNames) {
                Service user = state.services().get(id);
                if (user != null) {
                    for (NamedMount mount : VolumeRecords.mounts(state, user)) {
                        known.computeIfAbsent(mount.name(), _ -> new ArrayList<>())
                                .add(new Use(user, mount));
                    }
                }
            }
            slotUses = known;
        }
        return known;
    }

    /** Includes every service with slot numbers in its names: a slot that was scaled away may still have a task. */
    private Set<String> users(Service service, NamedMount mount) {
        Set<String> users = new TreeSet<>(servicesByName.getOrDefault(mount.name(), Set.of()));
        users.add(service.getId());
        users.addAll(servicesWithSlotNames);
        return users;
    }

    private static Map<String, List<Task>> tasksByVolume(ClusterState state, String serviceId) {
        Map<String, List<Task>> tasks = new HashMap<>();
        for (Task task : state.tasksOfService(serviceId)) {
            if (VolumeAdoption.isAssigned(task)) {
                NamedMount.of(task).stream()
                        .map(NamedMount::name)
                        .distinct()
                        .forEach(name -> tasks.computeIfAbsent(name, _ -> new ArrayList<>())
                                .add(task));
            }
        }
        return tasks;
    }

    @Override
    public @Nullable Instant nextWake() {
        return null;
    }
}
