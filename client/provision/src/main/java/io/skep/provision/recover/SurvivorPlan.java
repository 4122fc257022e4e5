package io.skep.provision.recover;

import io.skep.apitypes.backup.SurvivorStatus;
import io.skep.apitypes.backup.SurvivorStatus.KeptCopy;
import io.skep.backup.file.StateBackup;
import io.skep.common.Times;
import io.skep.common.container.SavedApps;
import io.skep.common.label.StackLabels;
import io.skep.common.volume.MountLabels;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.StateExport;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.CompleteCopy;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeStatus;
import io.skep.wire.ProjectBackup;
import io.skep.wire.ProjectContainer;
import io.skep.wire.ReplicaPair;
import io.skep.wire.ReportedProject;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import java.io.IOException;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Which nodes a survivor takes over from, and where the newest data of their apps is. */
public final class SurvivorPlan {
    enum Source {
        COPY,
        BACKUP,
        REPLICA,
        NONE
    }

    /**
     * Data that returns as a whole.
     *
     * @param holderId the node with the copy or the replica; otherwise empty
     * @param time the writes since then are lost
     * @param projects those that return from their backups
     * @param fallback the older data that is used if this fails
     */
    record Part(
            Set<String> apps,
            List<VolumeRecord> volumes,
            Source source,
            String holderId,
            @Nullable Instant time,
            List<ProjectBackup> projects,
            @Nullable Part fallback) {
        Part(Set<String> apps, List<VolumeRecord> volumes, Source source, String holderId, @Nullable Instant time) {
            this(apps, volumes, source, holderId, time, List.of(), null);
        }

        Part orElse(@Nullable Part next) {
            return new Part(apps, volumes, source, holderId, time, projects, next);
        }

        String name() {
            return apps.isEmpty() ? volumes.getFirst().getName() : String.join(", ", apps);
        }
    }

    private final StateBackup backup;
    private final ClusterState state;
    private final String nodeId;
    private final SurvivorStatus status;
    private final List<String> selected;
    private final List<Node> lost;
    private final List<Part> parts;

    /** @param selected the names of the apps to bring back; empty for all */
    public SurvivorPlan(StateBackup saved, String nodeId, SurvivorStatus status, List<String> selected) {
        this.state = withCopyTimes(saved.state(), nodeId, status.copies());
        this.backup = new StateBackup(saved.header(), state);
        this.nodeId = nodeId;
        this.status = status;
        this.selected = selected;
        this.lost = state.nodes().values().stream()
                .filter(node -> !node.getId().equals(nodeId)
                        && (node.getStatus().getState() == NodeStatus.State.DOWN
                                || (!status.quorum() && node.getRole() == NodeRole.MANAGER)))
                .sorted(Comparator.comparing(DisplayFormat::name))
                .toList();
        this.parts = findParts();
    }

    /** A saved state lacks the later passes. The images that it has recorded are then not those that wrote the copy. */
    private static ClusterState withCopyTimes(ClusterState saved, String nodeId, List<KeptCopy> copies) {
        Map<String, Instant> times = new HashMap<>();
        copies.forEach(copy -> Stream.ofNullable(copy.copiedAt()).forEach(time -> times.put(copy.id(), time)));
        ClusterState state = saved;
        for (VolumeRecord volume : saved.volumes().values()) {
            CompleteCopy copy = volume.getPeriodic().getCopy();
            Instant time = times.get(copy.getLocation().getId());
            if (time != null
                    && copy.getLocation().getNodeId().equals(nodeId)
                    && time.isAfter(Times.of(copy.getAsOf()))) {
                VolumeRecord.Builder next = volume.toBuilder();
                next.getPeriodicBuilder()
                        .getCopyBuilder()
                        .setAsOf(Times.of(time))
                        .clearImages()
                        .clearImagesPass();
                state = StateExport.withObject(state, Kind.VOLUME, volume.getName(), next.build());
            }
        }
        return state;
    }

    private List<Part> findParts() {
        Map<List<String>, List<VolumeRecord>> groups = state.volumes().values().stream()
                .filter(volume -> volume.getKind() == VolumeRecord.Kind.PINNED
                        && !volume.getNodeId().isEmpty()
                        && isLost(volume.getNodeId()))
                .sorted(Comparator.comparing(VolumeRecord::getName))
                .collect(Collectors.groupingBy(
                        volume -> hasCopy(volume)
                                ? List.of(volume.getPeriodic().getSet().getId())
                                : List.of("", volume.getName()),
                        LinkedHashMap::new,
                        Collectors.toList()));
        Map<String, Set<String>> users = new HashMap<>();
        for (Task task : state.tasks().values()) {
            Service service = state.services().get(task.getServiceId());
            if (service != null) {
                task.getVolumeClaimsList()
                        .forEach(claim -> users.computeIfAbsent(claim.getName(), _ -> new TreeSet<>())
                                .add(appName(service)));
            }
        }
        List<List<VolumeRecord>> sets = groups.values().stream()
                .filter(volumes -> hasCopy(volumes.getFirst()) || !isOfProject(volumes.getFirst()))
                .toList();
        Set<String> copied =
                sets.stream().flatMap(List::stream).map(VolumeRecord::getStack).collect(Collectors.toSet());
        return Stream.concat(
                        sets.stream().map(volumes -> part(volumes, users)),
                        restorable()
                                .filter(project -> !copied.contains(StackLabels.PROJECT + project.getName()))
                                .map(project -> new Part(
                                        Set.of(project.getName()),
                                        List.of(),
                                        Source.BACKUP,
                                        "",
                                        asOf(project),
                                        List.of(project),
                                        null)))
                .toList();
    }

    /** A backup ends long after its moment if the upload is slow, and a copy from in between is newer. */
    private static Instant asOf(ProjectBackup backup) {
        return Times.of(
                backup.hasAsOf() ? backup.getAsOf() : backup.getOutcome().getSucceededAt());
    }

    static boolean isOfProject(VolumeRecord volume) {
        return StackLabels.isProject(volume.getStack());
    }

    /** Returns the backups of the lost nodes' projects, except where one would replace a namesake on this node. */
    private Stream<ProjectBackup> restorable() {
        return backup.cluster().getBackups().getProjectsList().stream()
                .filter(project -> isLost(project.getNodeId())
                        && !ArrivedProjects.hasLeft(state, project.getNodeId(), project.getName())
                        && project.getOutcome().hasSucceededAt()
                        && RecoveryPlan.wasUp(state, project)
                        && !RecoveryPlan.wasUp(
                                state, project.toBuilder().setNodeId(nodeId).build()));
    }

    /** Returns the lost nodes' backups of stacks' host paths that have no record, unless this node has its own. */
    List<ProjectBackup> otherDataOfStacks() {
        List<ProjectBackup> all = backup.cluster().getBackups().getProjectsList().stream()
                .filter(saved -> SavedApps.isStack(saved.getName()) && !saved.getGone() && saved.getDataCount() > 0)
                .toList();
        return all.stream()
                .filter(saved -> isLost(saved.getNodeId())
                        && includes(SavedApps.appName(saved.getName()))
                        && all.stream()
                                .noneMatch(own -> own.getNodeId().equals(nodeId)
                                        && own.getName().equals(saved.getName())))
                .toList();
    }

    /** Returns the time of the last backup of a volume, or of its project. */
    private Optional<Instant> savedAt(VolumeRecord volume) {
        return isOfProject(volume)
                ? backupOf(volume)
                        .filter(project -> !hasCopy(volume) || includes(project, volume))
                        .map(project -> asOf(project))
                : Optional.of(Times.of(volume.getLastBackup().getAt())).filter(_ -> volume.hasLastBackup());
    }

    /** Returns whether the last backup of a project has some data of its copy, which the owner may have excluded. */
    private static boolean includes(ProjectBackup project, VolumeRecord volume) {
        String source = source(volume);
        return volume.hasProject()
                || (project.getOmissionsList().stream()
                                .noneMatch(omission -> !omission.getSource().isEmpty()
                                        && MountLabels.overlap(omission.getSource(), source))
                        && (project.getDataList().stream()
                                        .anyMatch(data -> MountLabels.isWithin(source, data.getSource()))
                                || (!project.getDirectory().isEmpty()
                                        && MountLabels.isWithin(source, project.getDirectory()))));
    }

    private Optional<ProjectBackup> backupOf(VolumeRecord volume) {
        return restorable()
                .filter(project -> project.getNodeId().equals(volume.getNodeId())
                        && volume.getStack().equals(StackLabels.PROJECT + project.getName()))
                .findFirst();
    }

    private static String appName(Service service) {
        return service.getSpec()
                .getAnnotations()
                .getLabelsOrDefault(StackLabels.NAMESPACE, DisplayFormat.serviceName(service));
    }

    private boolean isLost(String id) {
        return state.nodes().get(id) == null
                || lost.stream().anyMatch(node -> node.getId().equals(id));
    }

    private boolean hasCopy(VolumeRecord volume) {
        return !isLost(volume.getPeriodic().getCopy().getLocation().getNodeId());
    }

    private Part part(List<VolumeRecord> volumes, Map<String, Set<String>> users) {
        Set<String> apps = new TreeSet<>();
        for (VolumeRecord volume : volumes) {
            apps.addAll(users.getOrDefault(volume.getName(), Set.of()));
            if (!volume.getStack().isEmpty()) {
                apps.add(StackLabels.appName(volume.getStack()));
            }
        }
        VolumeRecord first = volumes.getFirst();
        Instant saved = hasRepository()
                        && volumes.stream().allMatch(volume -> savedAt(volume).isPresent())
                ? Collections.min(volumes.stream()
                        .flatMap(volume -> savedAt(volume).stream())
                        .toList())
                : null;
        List<Part> choices = new ArrayList<>();
        CompleteCopy copy = first.getPeriodic().getCopy();
        ReplicaPair pair = first.getReplication().getPair();
        if (hasCopy(first)) {
            choices.add(new Part(apps, volumes, Source.COPY, copy.getLocation().getNodeId(), Times.of(copy.getAsOf())));
        } else if (!isLost(pair.getStandbyId())) {
            wholeUntil(pair)
                    .ifPresent(time -> choices.add(new Part(apps, volumes, Source.REPLICA, pair.getStandbyId(), time)));
        }
        if (saved != null) {
            boolean backupIsNewer = choices.isEmpty()
                    || saved.isAfter(Objects.requireNonNull(choices.getFirst().time()));
            List<ProjectBackup> projects = volumes.stream()
                    .flatMap(volume -> backupOf(volume).stream())
                    .distinct()
                    .toList();
            choices.add(backupIsNewer ? 0 : 1, new Part(apps, volumes, Source.BACKUP, "", saved, projects, null));
        }
        return choices.isEmpty()
                ? new Part(apps, volumes, Source.NONE, "", null)
                : choices.getFirst().orElse(choices.size() > 1 ? choices.get(1) : null);
    }

    /** Returns the time up to which a replica has every write; nothing if its first sync has not ended. */
    private Optional<Instant> wholeUntil(ReplicaPair pair) {
        return switch (pair.getState()) {
            case IN_SYNC, PROMOTING, RECOVERING -> Optional.of(backup.createdAt());
            case CONVERTING, ALONE, SYNCING, REVERTING, UNRECOGNIZED ->
                Optional.of(Times.of(pair.getInSyncUntil())).filter(_ -> pair.hasInSyncUntil());
        };
    }

    /** Returns the state to take over with. */
    public StateBackup backup() {
        return backup;
    }

    boolean hasRepository() {
        return backup.cluster().getBackups().hasSettings();
    }

    List<Node> lostNodes() {
        return lost;
    }

    /**
     * Returns whether this is a restore from a repository, or the repetition of one: the node has a quorum that is from
     * no takeover, and no lost data has a copy.
     */
    public boolean isPlainRestore(boolean repositoryNamed) {
        return status.quorum()
                && !backup.cluster().getTakeover().getManagerId().equals(nodeId)
                && (repositoryNamed || backup.cluster().hasReconnectUntil())
                && parts.stream().flatMap(part -> part.volumes().stream()).noneMatch(this::hasCopy);
    }

    /** Returns the data of the selected apps that comes from one kind of source. */
    List<Part> parts(Source source) {
        return parts.stream()
                .filter(part -> part.source() == source
                        && (selected.isEmpty() || part.apps().stream().anyMatch(selected::contains)))
                .toList();
    }

    public boolean movesData() {
        return !parts(Source.COPY).isEmpty()
                || !parts(Source.REPLICA).isEmpty()
                || !parts(Source.BACKUP).isEmpty()
                || !otherDataOfStacks().isEmpty();
    }

    /** Returns the apps that stay down, because some of their data does not return. */
    Set<String> blockedApps() {
        return parts(Source.NONE).stream()
                .flatMap(part -> part.apps().stream())
                .collect(Collectors.toCollection(TreeSet::new));
    }

    boolean includes(String app) {
        return selected.isEmpty() || selected.contains(app);
    }

    public void requirePossible() throws IOException {
        SurvivorState.requireAlone(status);
        if (status.quorum() && lost.isEmpty()) {
            throw new IOException(
                    "the cluster has a quorum, and no node is down; if one has just failed, try again in a few seconds");
        }
        Set<String> known = state.services().values().stream()
                .map(SurvivorPlan::appName)
                .collect(Collectors.toCollection(TreeSet::new));
        parts.forEach(part -> known.addAll(part.apps()));
        for (String app : selected) {
            if (!known.contains(app)) {
                throw new IOException("the cluster has no app " + app + "; it has " + String.join(", ", known));
            }
        }
    }

    String nodeName(String id) {
        Node node = state.nodes().get(id);
        return node == null ? id : DisplayFormat.name(node);
    }

    public String lostNames() {
        return lost.isEmpty()
                ? "the machine that took over"
                : lost.stream().map(DisplayFormat::name).collect(Collectors.joining(", "));
    }

    static String source(VolumeRecord volume) {
        return volume.hasProject()
                ? "containers and files"
                : volume.getHostPath().isEmpty() ? volume.getName() : volume.getHostPath();
    }

    public RecoverySummary summary() {
        List<List<String>> rows = new ArrayList<>(List.of(List.of("APP", "DATA", "NEWEST", "LOSES")));
        Stream.of(Source.values())
                .flatMap(source -> parts(source).stream())
                .flatMap(part -> part.volumes().isEmpty()
                        ? Stream.of(row(part, "all of it", ""))
                        : part.volumes().stream().map(volume -> row(part, source(volume), volume.getNodeName())))
                .distinct()
                .sorted(Comparator.comparing(List<String>::getFirst))
                .forEach(rows::add);
        for (ProjectBackup saved : otherDataOfStacks()) {
            Part part = new Part(Set.of(SavedApps.appName(saved.getName())), List.of(), Source.BACKUP, "", asOf(saved));
            saved.getDataList().forEach(data -> rows.add(row(part, data.getSource(), "")));
        }
        List<String> heading = new ArrayList<>();
        if (!status.manager()) {
            heading.add("The cluster state is from " + backup.createdAt() + "; later changes are lost.");
        }
        if (!status.replacement().isEmpty()) {
            heading.add("The repository says that " + status.replacement() + ".");
            heading.add(
                    "This machine takes over again with its own data; to use a newer backup afterwards, see: skep app history NAME");
        } else if (rows.size() == 1) {
            heading.addAll(List.of("No app has a copy or a backup of data on a lost node.", ""));
        }
        return new RecoverySummary(heading, rows.size() == 1 ? List.of() : rows, notes());
    }

    private List<String> row(Part part, String data, String owner) {
        Part next = part.source() == Source.BACKUP ? part.fallback() : null;
        String newest = place(part, owner) + (next == null ? "" : ", or else " + place(next, owner));
        Instant time = part.time();
        return List.of(
                part.apps().isEmpty() ? "-" : String.join(", ", part.apps()),
                data,
                newest,
                time == null ? "-" : "the writes since " + time.truncatedTo(ChronoUnit.SECONDS));
    }

    private String place(Part part, String owner) {
        return switch (part.source()) {
            case COPY -> "copy on " + nodeName(part.holderId());
            case BACKUP -> "backup";
            case REPLICA -> "replica on " + nodeName(part.holderId());
            case NONE -> "only on " + owner;
        };
    }

    private static boolean returns(Part part, Node node, String project) {
        return part.projects().stream()
                        .anyMatch(saved -> saved.getNodeId().equals(node.getId())
                                && saved.getName().equals(project))
                || part.volumes().stream()
                        .anyMatch(volume -> volume.getNodeId().equals(node.getId())
                                && volume.getProject().getName().equals(project));
    }

    /** Returns the selected projects that have run on a lost node, and of which this one has nothing. */
    List<String> stayingProjects() {
        return lost.stream()
                .flatMap(node -> node.getDescription().getProjects().getProjectsList().stream()
                        .filter(project -> includes(project.getName())
                                && project.getContainersList().stream()
                                        .anyMatch(container -> container.getState() == ProjectContainer.State.RUNNING)
                                && !ArrivedProjects.hasLeft(state, node.getId(), project.getName())
                                && parts.stream().noneMatch(part -> returns(part, node, project.getName()))))
                .map(ReportedProject::getName)
                .toList();
    }

    private List<String> notes() {
        List<String> notes = new ArrayList<>();
        parts(Source.NONE).stream()
                .flatMap(part -> part.apps().stream())
                .distinct()
                .forEach(app -> notes.add(app + " has data without a copy or a backup, and waits for its node."));
        for (Node node : lost) {
            for (ReportedProject project : node.getDescription().getProjects().getProjectsList()) {
                if (ArrivedProjects.hasLeft(state, node.getId(), project.getName())) {
                    notes.add("Project " + project.getName() + " has moved here since that state, and keeps running.");
                } else if (parts.stream().noneMatch(part -> returns(part, node, project.getName()))) {
                    notes.add("Project " + project.getName() + " stays on " + DisplayFormat.name(node)
                            + ": it has no copy, and no backup that this node could use.");
                }
            }
        }
        Set<String> known = state.volumes().values().stream()
                .map(volume -> volume.getPeriodic().getCopy().getLocation().getId() + " "
                        + (volume.hasProject() ? volume.getName() : source(volume)))
                .collect(Collectors.toSet());
        for (KeptCopy copy : status.copies()) {
            Instant time = copy.copiedAt();
            if (time != null && time.isAfter(backup.createdAt()) && !known.contains(copy.id() + " " + copy.source())) {
                notes.add("This node has a copy of " + copy.source() + " from " + time.truncatedTo(ChronoUnit.SECONDS)
                        + ", which the older cluster state does not know. It is not used, and stays in "
                        + copy.directory() + ".");
            }
        }
        return notes;
    }
}
