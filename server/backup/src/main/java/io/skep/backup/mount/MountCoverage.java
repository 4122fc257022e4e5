package io.skep.backup.mount;

import io.skep.apitypes.backup.BackupOverview.Protection;
import io.skep.apitypes.finding.Hint;
import io.skep.common.MountLabels;
import io.skep.common.ShellWords;
import io.skep.common.label.SkepLabel;
import io.skep.control.model.TaskStates;
import io.skep.control.orchestrator.TaskFreshness;
import io.skep.control.volume.BackupLabels;
import io.skep.control.volume.MountData;
import io.skep.control.volume.NamedMount;
import io.skep.control.volume.UnpinnedBackups;
import io.skep.control.volume.VolumeRecords;
import io.skep.store.ClusterState;
import io.skep.wire.AnonymousVolume;
import io.skep.wire.Cluster;
import io.skep.wire.Mount;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeRecord;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Lists every mount of a service with its protection. The volumes that only an image declares are known from the status
 * of the tasks on Skep nodes. A pure function of the state.
 */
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
                                + VolumeRecords.nodeName(state, task.getNodeId())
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

    private static Stream<AnonymousVolume> discarded(ClusterState state, Service service, Task task) {
        return task.getStatus().getContainer().getAnonymousVolumesList().stream()
                .filter(volume -> !TaskStates.isTerminal(task)
                        && task.getDesiredState() != TaskState.REMOVE
                        && TaskFreshness.isDirty(state, service, task)
                        && !BackupLabels.isDisposable(service, volume.getTarget())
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
        return service.getSpec().getTask().getContainer().getMountsList().stream()
                .anyMatch(mount -> BackupLabels.cleanPath(mount.getTarget()).equals(target)
                        && (!mount.getSource().isEmpty()
                                || mount.getType() == Mount.Type.TMPFS
                                || BackupLabels.isDisposable(mount)));
    }

    private List<MountStatus> list() {
        List<Mount> declared = service.getSpec().getTask().getContainer().getMountsList();
        List<NamedMount> named = VolumeRecords.mounts(state, service);
        for (Mount mount : declared) {
            List<NamedMount> volumes =
                    named.stream().filter(each -> each.mount().equals(mount)).toList();
            volumes.forEach(this::addNamed);
            if (volumes.isEmpty()) {
                addOther(mount);
            }
        }
        named.stream().filter(each -> !declared.contains(each.mount())).forEach(this::addNamed);
        Set<String> targets = Stream.concat(declared.stream(), named.stream().map(NamedMount::mount))
                .map(mount -> BackupLabels.cleanPath(mount.getTarget()))
                .collect(Collectors.toSet());
        state.tasksOfService(service.getId()).stream()
                .filter(task -> !TaskStates.isTerminal(task))
                .flatMap(task -> task.getStatus().getContainer().getAnonymousVolumesList().stream())
                .map(AnonymousVolume::getTarget)
                .filter(target -> !targets.contains(target))
                .distinct()
                .sorted()
                .forEach(target -> addAnonymous(target, "image volume"));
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
                    mount.getTarget(),
                    source,
                    "its tasks do not run on one node with the current Skep",
                    List.of(MountHints.ONE_NODE));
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
            add(target, source, Protection.UNPROTECTED, "it has no backup yet", run);
        }
    }

    private void addOther(Mount mount) {
        String target = mount.getTarget();
        MountData data = MountData.of(mount);
        switch (data) {
            case MountData.InMemory _ -> add(target, "tmpfs", Protection.DISPOSABLE, "in memory");
            case MountData.Pipe _ -> add(target, "npipe " + mount.getSource(), Protection.NOT_DATA, "a named pipe");
            case MountData.HostBind host -> addBind(mount, host);
            case MountData.Named _, MountData.Anonymous _, MountData.External _, MountData.Unsupported _ ->
                addVolume(mount, data);
        }
    }

    private void addVolume(Mount mount, MountData data) {
        String target = mount.getTarget();
        String source = mount.getSource().isEmpty() ? "anonymous volume" : "volume " + mount.getSource();
        if (addIfSettled(mount, source)) {
            return;
        }
        if (mount.getSource().isEmpty()) {
            // Unlike in safe updates, also if a driver stores it.
            addAnonymous(target, source);
        } else if (!(data instanceof MountData.Named)) {
            addUnprotected(target, source, "a driver or a device stores it", List.of());
        } else if (NamedMount.of(service, 1).stream()
                .anyMatch(each -> each.mount().equals(mount))) {
            add(target, source, Protection.NOT_DATA, "the service has no task");
        } else {
            addUnprotected(target, source, "its name differs by node or task", List.of(MountHints.PER_SLOT));
        }
    }

    private void addBind(Mount mount, MountData.HostBind host) {
        String source = "bind " + host.source();
        if (host.isSystemFile()) {
            add(mount.getTarget(), source, Protection.NOT_DATA, "a socket or system file");
        } else if (!addIfSettled(mount, source)) {
            addUnprotected(mount.getTarget(), source, "it is a path of the host", hints.backUpBind(mount));
        }
    }

    private void addAnonymous(String target, String source) {
        addUnprotected(target, source, "each update discards it", hints.backUpAnonymous(target));
    }

    /** Adds a mount without a volume record if its options say that it needs no backup. */
    private boolean addIfSettled(Mount mount, String source) {
        if (mount.getReadonly() && mount.getVolumeOptions().containsLabels(SkepLabel.FILES.key())) {
            add(mount.getTarget(), "shipped files", Protection.NOT_DATA, "read-only; saved by the step files");
        } else if (mount.getReadonly()) {
            add(mount.getTarget(), source, Protection.NOT_DATA, "read-only");
        } else if (BackupLabels.isDisposable(mount)) {
            add(mount.getTarget(), source, Protection.DISPOSABLE, "by the volume's label");
        } else {
            return false;
        }
        return true;
    }

    private void addUnprotected(String target, String source, String reason, List<Hint> fixes) {
        if (BackupLabels.isDisposable(service, target)) {
            add(target, source, Protection.DISPOSABLE, "by the service's label");
            return;
        }
        if (BackupLabels.targetsBackedUpElsewhere(service.getSpec()).contains(BackupLabels.cleanPath(target))) {
            add(target, source, Protection.BACKED_UP_ELSEWHERE, "by the service's label");
            return;
        }
        boolean windows = MountLabels.isWindowsPath(target);
        List<Hint> all = new ArrayList<>(windows ? List.of() : fixes);
        all.add(hints.declareBackedUpElsewhere(target));
        all.add(hints.declareDisposable(target));
        mounts.add(
                new MountStatus(service, target, source, Protection.UNPROTECTED, windows ? ON_WINDOWS : reason, all));
    }

    private void add(String target, String source, Protection protection, String reason, Hint... fixes) {
        mounts.add(new MountStatus(service, target, source, protection, reason, List.of(fixes)));
    }
}
