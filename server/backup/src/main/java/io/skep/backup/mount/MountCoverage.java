package io.skep.backup.mount;

import io.skep.apitypes.backup.BackupOverview.Protection;
import io.skep.apitypes.finding.Hint;
import io.skep.common.container.SavedApps;
import io.skep.common.label.SkepLabel;
import io.skep.common.text.ShellWords;
import io.skep.common.volume.MountLabels;
import io.skep.control.data.mount.BackupMounts;
import io.skep.control.data.mount.MountData;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.data.pin.UnpinnedBackups;
import io.skep.control.data.volume.BackupLabels;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.control.model.TaskStates;
import io.skep.control.project.ProjectBackups;
import io.skep.control.project.ProjectPolicy;
import io.skep.control.service.orchestrator.TaskFreshness;
import io.skep.store.ClusterState;
import io.skep.wire.Annotations;
import io.skep.wire.AnonymousVolume;
import io.skep.wire.Cluster;
import io.skep.wire.Mount;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeRecord;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/** Presents each {@link MountData} of a service with its protection. A pure function of the state. */
public final class MountCoverage {
    private static final int WARNINGS_MAX = 10;
    private static final String ON_WINDOWS = "Windows nodes have no backups";

    private final ClusterState state;
    private final BackupLabels labels;
    private final Service service;
    private final MountHints hints;
    private final List<MountStatus> mounts = new ArrayList<>();

    private MountCoverage(ClusterState state, BackupLabels labels, Service service) {
        this.state = state;
        this.labels = labels;
        this.service = service;
        this.hints = new MountHints(state, service);
    }

    /** Returns the mounts of all services, by service name. Reads all tasks. */
    public static List<MountStatus> of(ClusterState state) {
        BackupLabels labels = new BackupLabels(state);
        return state.services().values().stream()
                .flatMap(service -> new MountCoverage(state, labels, service).list().stream())
                .sorted(Comparator.comparing(MountStatus::serviceName))
                .toList();
    }

    /** Returns a warning for each anonymous volume whose task an update replaces, given the state after the update. */
    public static List<String> updateWarnings(ClusterState state, Service service) {
        return state.tasksOfService(service.getId()).stream()
                .flatMap(task -> discarded(state, service, task)
                        .map(volume -> "the data in " + volume.getTarget()
                                + " is in an anonymous volume, so the new task"
                                + " starts without it. It stays on node "
                                + Nodes.name(state, task.getNodeId())
                                + " until the old task leaves the history; save it with: skep volume export "
                                + volume.getName() + " DIR. The label " + SkepLabel.BACKUP_MOUNTS.key()
                                + " keeps such a volume"))
                .limit(WARNINGS_MAX)
                .toList();
    }

    /** Returns the mount targets of the anonymous volumes whose data an update discards. */
    public static List<String> discardedTargets(ClusterState state, Service service) {
        return state.tasksOfService(service.getId()).stream()
                .flatMap(task -> discarded(state, service, task))
                .map(AnonymousVolume::getTarget)
                // In a dry run, the labels have created no records yet.
                .filter(target -> NamedMount.of(service, 1).stream()
                        .noneMatch(named -> isAt(named, target) && named.isKeptBy(service.getSpec())))
                .distinct()
                .sorted()
                .toList();
    }

    /** Returns whether the nodes that have run a service, or else all that could, back up all their data. */
    public static boolean isOnCoveredNodes(ClusterState state, Service service) {
        Cluster cluster = state.cluster();
        Collection<Node> nodes = nodes(state, service).findAny().isPresent()
                ? nodes(state, service).toList()
                : state.nodes().values();
        return cluster != null
                && cluster.getBackups().hasSettings()
                && !nodes.isEmpty()
                && nodes.stream()
                        .allMatch(node ->
                                NodeCapabilities.isSkep(node) && ProjectBackups.covers(state, node, SavedApps.NODE));
    }

    /** Returns the nodes on which a service has or had tasks. */
    public static Stream<Node> nodes(ClusterState state, Service service) {
        return state.tasksOfService(service.getId()).stream()
                .map(Task::getNodeId)
                .distinct()
                .flatMap(id -> Stream.ofNullable(state.nodes().get(id)));
    }

    private static Stream<AnonymousVolume> discarded(ClusterState state, Service service, Task task) {
        return task.getStatus().getContainer().getAnonymousVolumesList().stream()
                .filter(volume -> !TaskStates.isTerminal(task)
                        && task.getDesiredState() != TaskState.REMOVE
                        && TaskFreshness.isDirty(state, service, task)
                        && !isSettled(service, volume.getTarget())
                        && !isKept(state, task, volume.getTarget()));
    }

    private static boolean isAt(NamedMount named, String target) {
        return BackupLabels.cleanPath(named.mount().getTarget()).equals(target);
    }

    private static boolean isKept(ClusterState state, Task task, String target) {
        return NamedMount.of(task).stream()
                .anyMatch(named -> isAt(named, target) && state.volumes().get(named.name()) != null);
    }

    /** Returns whether the spec says where the data at a target is, or that it is disposable. */
    private static boolean isSettled(Service service, String target) {
        MountData data = MountData.at(service.getSpec(), target);
        return !(data instanceof MountData.Anonymous)
                || data.needsNoCopy(service.getSpec().getAnnotations());
    }

    private List<MountStatus> list() {
        Set<NamedMount> named = new LinkedHashSet<>(NamedMount.ofAllSlots(state, service));
        if (NamedMount.of(service, 1).stream().anyMatch(NamedMount::perSlot)) {
            NamedMount.slotsWithData(state, service).stream()
                    .flatMap(slot -> NamedMount.of(service, slot).stream())
                    .filter(each -> state.volumes().get(each.name()) != null)
                    .forEach(named::add);
        }
        named.removeIf(each -> NamedMount.isOnlyProtected(service, each));
        for (MountData data : MountData.of(state, service)) {
            List<NamedMount> volumes = named.stream()
                    .filter(each -> each.mount().equals(data.mount()))
                    .toList();
            volumes.forEach(this::addNamed);
            if (volumes.isEmpty()) {
                addOther(data);
            }
        }
        return mounts;
    }

    private void addNamed(NamedMount named) {
        Mount mount = named.mount();
        String source = named.isBind() ? "bind " + mount.getSource() : "volume " + named.name();
        VolumeRecord volume = state.volumes().get(named.name());
        if (volume != null && volume.getHostPath().equals(named.hostPath())) {
            addRecorded(mount.getTarget(), source, volume);
        } else if (volume != null) {
            Hint remove = new Hint("remove that volume, or rename the service", "");
            addUnprotected(mount.getTarget(), source, "other data has the name " + named.name(), List.of(remove));
        } else if (named.isBind()) {
            addUnprotected(
                    mount.getTarget(), source, "its tasks do not run on one Skep node", List.of(MountHints.ONE_NODE));
        } else if (named.isAnonymous()) {
            addUnprotected(
                    mount.getTarget(),
                    source,
                    "only the next task gets this volume",
                    List.of(hints.copyFromContainer()));
        } else if (named.isEphemeral() && named.isWriter() && UnpinnedBackups.contains(state, named.name())) {
            Hint pin = new Hint("remove that label from the mount", "");
            addUnprotected(
                    mount.getTarget(), source, "the label io.skep.volume=ephemeral ended its backups", List.of(pin));
        } else if (!addIfSettled(mount, source)) {
            addUnprotected(mount.getTarget(), source, "it is not pinned", hints.pin(named));
        }
    }

    private void addRecorded(String target, String source, VolumeRecord volume) {
        Cluster cluster = state.cluster();
        if (labels.mode(volume).equals("off")) {
            add(target, source, Protection.DISPOSABLE, "io.skep.backup=off");
        } else if (MountLabels.isWindowsPath(target)) {
            Hint exclude = new Hint("back it up yourself, and give the service the label io.skep.backup=off", "");
            add(target, source, Protection.UNPROTECTED, ON_WINDOWS, exclude);
        } else if (cluster == null || !cluster.getBackups().hasSettings()) {
            Hint configure = new Hint("configure one", "skep backup configure --help");
            add(target, source, Protection.UNPROTECTED, "there is no repository", configure);
        } else if (volume.hasLastBackup()) {
            add(
                    target,
                    source,
                    Protection.BACKED_UP,
                    volume.getBackupError().isEmpty() ? "" : "the last backup failed");
        } else if (!labels.isScheduled(volume)) {
            add(target, source, Protection.BACKED_UP, "once it has data");
        } else {
            Hint run = new Hint("back it up now", "skep backup run " + ShellWords.quote(volume.getName()));
            add(target, source, Protection.UNPROTECTED, MountStatus.NOT_YET, run);
        }
    }

    private void addOther(MountData data) {
        Mount mount = data.mount();
        String source = mount.getSource().isEmpty() ? "anonymous volume" : "volume " + mount.getSource();
        switch (data) {
            case MountData.InMemory _ -> add(data.target(), "tmpfs", Protection.DISPOSABLE, "in memory");
            case MountData.SystemFile file
            when file.isPipe() -> add(data.target(), "npipe " + mount.getSource(), Protection.NOT_DATA, "a named pipe");
            case MountData.SystemFile _ ->
                add(data.target(), "bind " + mount.getSource(), Protection.NOT_DATA, "a socket or system file");
            case MountData.HostPath host ->
                addUnlessSettled(
                        mount,
                        host.isBind() ? "bind " + host.source() : source,
                        "it is a path of the host",
                        hints.backUpHostPath(host));
            case MountData.External _ -> addUnlessSettled(mount, source, "a driver or a device stores it", List.of());
            case MountData.Anonymous volume
            when !volume.outlivesTask(service.getSpec()) ->
                addUnlessSettled(
                        mount,
                        volume.isFromImage() ? "image volume" : source,
                        "each update discards it",
                        hints.backUpAnonymous(data.target()));
            case MountData.Named _, MountData.Anonymous _ -> {
                if (TaskStates.isGlobal(service)
                        || NamedMount.of(service, 1).stream()
                                .noneMatch(each -> each.mount().equals(mount))) {
                    addUnlessSettled(
                            mount,
                            source,
                            data instanceof MountData.Named
                                    ? "its name differs by node or task"
                                    : "each node has its own",
                            List.of(MountHints.PER_SLOT));
                } else if (!addIfSettled(mount, source)) {
                    add(data.target(), source, Protection.NOT_DATA, "the service has no task");
                }
            }
        }
    }

    private void addUnlessSettled(Mount mount, String source, String reason, List<Hint> fixes) {
        if (!addIfSettled(mount, source)) {
            addUnprotected(mount.getTarget(), source, reason, fixes);
        }
    }

    /** Adds a mount without a volume record if its options say that it needs no backup. */
    private boolean addIfSettled(Mount mount, String source) {
        if (mount.getReadonly() && mount.getVolumeOptions().containsLabels(SkepLabel.FILES.key())) {
            add(mount.getTarget(), "shipped files", Protection.NOT_DATA, "read-only; saved by the step files");
        } else if (mount.getReadonly()) {
            add(mount.getTarget(), source, Protection.NOT_DATA, "read-only");
        } else if (MountData.of(mount).needsNoCopy(Annotations.getDefaultInstance())) {
            add(mount.getTarget(), source, Protection.DISPOSABLE, "by the volume's label");
        } else {
            return false;
        }
        return true;
    }

    private void addUnprotected(String target, String source, String reason, List<Hint> fixes) {
        Annotations annotations = service.getSpec().getAnnotations();
        if (BackupMounts.isOff(annotations.getLabelsMap()) || BackupMounts.listsAsDisposable(annotations, target)) {
            add(target, source, Protection.DISPOSABLE, "by the service's label");
            return;
        }
        if (BackupLabels.targetsBackedUpElsewhere(service.getSpec()).contains(BackupLabels.cleanPath(target))) {
            add(target, source, Protection.BACKED_UP_ELSEWHERE, "by the service's label");
            return;
        }
        if (state.volumes().get(source.replaceFirst("^volume ", "")) == null && isOnCoveredNodes(state, service)) {
            // What such a node fails to save, its backup of the app reports.
            add(target, source, Protection.BACKED_UP, "with the other data of its node");
            return;
        }
        boolean windows = MountLabels.isWindowsPath(target);
        List<Hint> all = new ArrayList<>(windows ? List.of() : fixes);
        List<Node> unapproved = nodes(state, service)
                .filter(node -> NodeCapabilities.isSkep(node) && !ProjectBackups.covers(state, node, SavedApps.NODE))
                .toList();
        unapproved.forEach(node ->
                all.addFirst(new Hint("let its node back up all its data", ProjectPolicy.APPROVED.command(node))));
        all.add(hints.declareBackedUpElsewhere(target));
        all.add(hints.declareDisposable(target));
        mounts.add(new MountStatus(
                service,
                target,
                source,
                Protection.UNPROTECTED,
                windows
                        ? ON_WINDOWS
                        : reason + (unapproved.isEmpty() ? "" : ", and its node is not approved for backups"),
                all));
    }

    private void add(String target, String source, Protection protection, String reason, Hint... fixes) {
        mounts.add(new MountStatus(service, target, source, protection, reason, List.of(fixes)));
    }
}
