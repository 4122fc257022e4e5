package io.skep.control.data.pin;

import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.common.volume.MountLabels;
import io.skep.control.data.DataRecords;
import io.skep.control.data.activity.Activities;
import io.skep.control.data.mount.MountIndex;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.data.mount.ProtectedMounts;
import io.skep.control.data.mount.VolumeKinds;
import io.skep.control.data.volume.AnonymousVolumes;
import io.skep.control.data.volume.Replicas;
import io.skep.control.data.volume.VolumeAdoption;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.IdSource;
import io.skep.control.model.Loop;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Cluster;
import io.skep.wire.DataUse;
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
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Creates the records of the volumes that the policy or a label pins, before their tasks are scheduled.
 *
 * <p>A record outlives its services and a change of the policy. This loop removes one only when every service that
 * mounts the volume labels it ephemeral, and no operation needs it.
 *
 * <p>It ignores the transaction's budget, because the scheduler must not get ahead of it. It writes one record per
 * volume, and one claim per running task of that volume.
 */
public final class VolumePinner implements Loop {
    private static final int EXEMPT_MAX = 1000;

    private final IdSource ids;
    private final MountIndex index = new MountIndex();
    private Turn turn = new Turn(index);

    /** The ID of the service to check again when a volume's operations have ended, by volume name. */
    private final Map<String, String> deferred = new TreeMap<>();

    /** The work and the caches of one turn. Events and surveys fill it, and it is discarded when the turn is over. */
    private static final class Turn {
        final Set<String> servicesToCheck = new LinkedHashSet<>();
        boolean checkAll;

        /** The new one-off tasks that may be the first to use a volume. */
        final List<Task> variants = new ArrayList<>();

        /**
         * The services whose spec has changed. Only they change existing records, so that a new leader changes none.
         */
        final Set<String> changedServices = new HashSet<>();

        final Surveys surveys = new Surveys();
        final VolumeUseCache uses;

        Turn(MountIndex index) {
            uses = new VolumeUseCache(index);
        }

        void serviceChanged(String id) {
            servicesToCheck.add(id);
            changedServices.add(id);
        }
    }

    /** The merged volume surveys of a step's commands. */
    private static final class Surveys {
        final Set<String> nodeIds = new HashSet<>();
        final Map<String, List<VolumeSurvey.Copy>> copiesByName = new HashMap<>();

        void add(VolumeSurvey survey) {
            nodeIds.addAll(survey.getNodeIdsList());
            for (VolumeSurvey.Copy copy : survey.getCopiesList()) {
                copiesByName
                        .computeIfAbsent(copy.getName(), _ -> new ArrayList<>())
                        .add(copy);
            }
        }
    }

    public VolumePinner(ClusterState state, IdSource ids) {
        this.ids = ids;
        state.services().values().forEach(index::add);
        turn.checkAll = true;
    }

    @Override
    public void surveyed(VolumeSurvey survey) {
        turn.surveys.add(survey);
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        if (event.kind() == Kind.SERVICE) {
            observeService((Service) event.before(), (Service) event.after());
        } else if (event.after() instanceof Task task) {
            if (event.before() == null && (task.getOneOff().getOwnSpec() || isOfDownService(state, task))) {
                turn.variants.add(task);
            } else if (event.before() == null && mayNeedRecord(state, task)) {
                turn.servicesToCheck.add(task.getServiceId());
            }
        } else if (event.before() instanceof Cluster before && event.after() instanceof Cluster after) {
            turn.checkAll |=
                    before.getVolumes().getPolicy() != after.getVolumes().getPolicy()
                            || before.getFeatureLevel() != after.getFeatureLevel();
        }
    }

    private static boolean isOfDownService(ClusterState state, Task task) {
        Service service =
                task.hasOneOff() ? state.services().get(task.getOneOff().getServiceId()) : null;
        return service != null && service.getDown();
    }

    private void observeService(@Nullable Service before, @Nullable Service after) {
        if (before != null
                && after != null
                && before.getSpec().equals(after.getSpec())
                && before.getProtectedMountsList().equals(after.getProtectedMountsList())) {
            if (before.getDown() && !after.getDown()) {
                turn.serviceChanged(after.getId());
            }
            return;
        }
        if (before != null) {
            // Its volumes may have been left with a single writer.
            index.remove(before).forEach(turn::serviceChanged);
        }
        if (after != null && NamedMount.mayHaveAny(after)) {
            index.add(after);
            turn.serviceChanged(after.getId());
        }
    }

    /** Volumes with a fixed name get their record when the service changes. */
    private static boolean mayNeedRecord(ClusterState state, Task task) {
        if (!NamedMount.mayHaveAny(task)) {
            return false;
        }
        boolean byPolicy = VolumeRecords.settings(state).getPolicy() == VolumeSettings.Policy.PINNED;
        boolean kept = MountLabels.keepsVolumes(task.getServiceAnnotations().getLabelsMap())
                || task.getServiceAnnotations().containsLabels(SkepLabel.BACKUP_MOUNTS.key())
                || task.getServiceAnnotations().containsLabels(SkepLabel.PROTECT_MOUNTS.key());
        return NamedMount.of(task).stream()
                .anyMatch(mount -> mount.perSlot()
                        && (VolumeKinds.asksForRecord(mount.mount())
                                || ((kept || (byPolicy && !mount.isAnonymous())) && !mount.isEphemeral()))
                        && state.volumes().get(mount.name()) == null);
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        for (String name : List.copyOf(deferred.keySet())) {
            if (!Activities.needRecord(transaction.state(), name)) {
                turn.serviceChanged(Objects.requireNonNull(deferred.remove(name)));
            }
        }
        if (turn.checkAll) {
            transaction.state().services().values().forEach(service -> turn.servicesToCheck.add(service.getId()));
        }
        if (!turn.servicesToCheck.isEmpty()) {
            for (String id : turn.servicesToCheck) {
                Service service = transaction.state().services().get(id);
                if (service != null) {
                    check(transaction, now, service);
                }
            }
        }
        turn.variants.forEach(task -> checkVariant(transaction, now, task));
        turn = new Turn(index);
    }

    /** Pins only the stack's own volumes, because removing the stack's data would delete any other too. */
    private void checkVariant(Transaction transaction, Instant now, Task task) {
        Service service = transaction.state().services().get(task.getOneOff().getServiceId());
        if (service == null) {
            return;
        }
        Service.Builder variant = service.toBuilder().clearDown();
        variant.getSpecBuilder()
                .setAnnotations(task.getServiceAnnotations())
                .getTaskBuilder()
                .getContainerBuilder()
                .clearMounts()
                .addAllMounts(task.getSpec().getContainer().getMountsList().stream()
                        .filter(mount -> service.getSpec()
                                        .getTask()
                                        .getContainer()
                                        .getMountsList()
                                        .contains(mount)
                                || (!mount.getSource().isEmpty()
                                        && stackOf(service)
                                                .equals(mount.getVolumeOptions()
                                                        .getLabelsMap()
                                                        .get(StackLabels.NAMESPACE))))
                        .toList());
        check(transaction, now, variant.build());
    }

    private void check(Transaction transaction, Instant now, Service service) {
        for (NamedMount mount : NamedMount.ofAllSlots(transaction.state(), service)) {
            VolumeRecord volume = transaction.state().volumes().get(mount.name());
            if (volume == null && service.getDown()) {
                // A volume that was removed stays so until the service starts.
                continue;
            }
            if (volume != null) {
                if (turn.changedServices.contains(service.getId())) {
                    update(transaction, service, mount, volume);
                }

            } else if (mount.isAnonymous()) {
                AnonymousVolumes.adopt(
                        transaction,
                        newRecord(service, mount),
                        mount,
                        turn.uses.tasks(transaction.state(), Set.of(service.getId()), mount),
                        turn.uses.awaitsNode(transaction.state(), service, mount));
            } else if (VolumeKinds.asksForRecord(mount.mount()) || isPinnedByPolicy(transaction, service, mount)) {
                List<Task> tasks = turn.uses.tasks(transaction.state(), index.users(service, mount), mount);
                VolumeRecord.Builder created = newRecord(service, mount);
                // Existing local data is pinned instead, so that the label does not hide it behind an empty volume.
                if (mount.isShared()
                        && tasks.isEmpty()
                        && remembered(transaction.state(), mount).isEmpty()
                        && copies(mount).stream().allMatch(VolumeSurvey.Copy::getExempt)) {
                    transaction.put(
                            Kind.VOLUME,
                            created.setKind(VolumeRecord.Kind.SHARED).build());
                } else {
                    new VolumeAdoption(mount.name(), tasks)
                            .adopt(transaction, now, created, turn.surveys.nodeIds, copies(mount));
                }
            }
        }
    }

    private VolumeRecord.Builder newRecord(Service service, NamedMount mount) {
        return VolumeRecord.newBuilder()
                .setName(mount.name())
                .setUid(ids.nextId())
                .setGeneration(1)
                .setStack(stackOf(service))
                .putAllLabels(mount.mount().getVolumeOptions().getLabelsMap());
    }

    private void update(Transaction transaction, Service service, NamedMount mount, VolumeRecord volume) {
        ClusterState state = transaction.state();
        if (mount.isEphemeral()) {
            if (Activities.needRecord(state, volume.getName())) {
                deferred.put(volume.getName(), service.getId());
            } else if (!Replicas.hasReplicas(volume)
                    && !VolumeRecords.isShared(volume)
                    && !turn.uses.anyUser(
                            state, service, mount, use -> !use.mount().isEphemeral())) {
                transaction.remove(Kind.VOLUME, volume.getName());
                UnpinnedBackups.add(transaction, volume);
            }
            return;
        }
        if (mount.isAnonymous() && awaitsFirstService(state, volume)) {
            // Only the tasks of its own stack get an anonymous volume.
            transaction.put(
                    Kind.VOLUME, volume.toBuilder().setStack(stackOf(service)).build());
            return;
        }
        // Services that share a volume may label it differently; the record changes only if none has its labels.
        if (!turn.uses.anyUser(state, service, mount, use -> labels(use.mount()).equals(volume.getLabelsMap()))) {
            transaction.put(
                    Kind.VOLUME,
                    volume.toBuilder().clearLabels().putAllLabels(labels(mount)).build());
        }
    }

    /** Returns whether an administrator has put data under a name that no service has had yet. */
    private static boolean awaitsFirstService(ClusterState state, VolumeRecord volume) {
        return volume.getStack().isEmpty()
                && volume.getData() == VolumeRecord.Data.ADOPTED
                && !volume.hasMove()
                && state.tasksOfVolume(volume.getName()).isEmpty();
    }

    private static String stackOf(Service service) {
        return service.getSpec().getAnnotations().getLabelsOrDefault(StackLabels.NAMESPACE, "");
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
        // Only a survey tells whether an external volume has a driver.
        boolean byProtection = !mount.isBind()
                && ProtectedMounts.lists(service, mount.mount().getTarget())
                && (labels(mount).containsKey(StackLabels.NAMESPACE)
                        || !copies(mount).isEmpty());
        if (!byPolicy && !byProtection && !mount.isKeptBy(spec)) {
            return false;
        }
        boolean oneWriter = !turn.uses.anyUser(
                state,
                service,
                mount,
                use -> use.mount().hasSeveralWriters(use.service().getSpec()));
        if (byPolicy && oneWriter) {
            return true;
        }
        // The label must restart nothing, so it leaves a volume alone that is in use on several nodes.
        return (mount.isCommonIn(spec) || (oneWriter && (byProtection || mount.isKeptBy(spec))))
                && !turn.uses.anyUser(state, service, mount, use -> TaskStates.isGlobal(use.service()))
                && turn.uses.tasks(state, index.users(service, mount), mount).stream()
                                .filter(task -> !TaskStates.isTerminal(task))
                                .map(Task::getNodeId)
                                .distinct()
                                .count()
                        <= 1;
    }

    /** Returns the remembered copies on the nodes that could not be asked. */
    private List<DataUse> remembered(ClusterState state, NamedMount mount) {
        return DataRecords.latestCopies(state, mount.name()).stream()
                .filter(use -> !turn.surveys.nodeIds.contains(use.getNodeId()))
                .toList();
    }

    private List<VolumeSurvey.Copy> copies(NamedMount mount) {
        return turn.surveys.copiesByName.getOrDefault(mount.name(), List.of());
    }

    @Override
    public @Nullable Instant nextWake() {
        return null;
    }
}
