package io.skep.control.project;

import com.google.protobuf.Timestamp;
import io.skep.common.volume.OldData;
import io.skep.control.data.mount.ProtectedProjects;
import io.skep.control.data.volume.BackupRecords;
import io.skep.control.data.volume.BackupRules;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.Lookups;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.BackupReview;
import io.skep.wire.Cluster;
import io.skep.wire.ClusterBackups;
import io.skep.wire.DrillRecord;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.ProjectBackup;
import io.skep.wire.ProjectNames;
import io.skep.wire.ReportedProject;
import io.skep.wire.UpdateBackups;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Keeps and finds the records of the projects' backups, and of all drills. */
public final class ProjectBackups {
    /** These bound the cluster's object. */
    public static final int RECORDS_MAX = 500;

    private static final int DRILLS_MAX = 1000;

    private ProjectBackups() {}

    /** A volume or host path of a project, with its backups. */
    public record Data(ProjectBackup project, ProjectBackup.Data saved) {
        /** Returns its name in the repository, which no volume can have. */
        public String series() {
            return project.getKey() + "/" + saved.getName();
        }

        /** Returns a name that commands take if another project has data of the same name. */
        public String longName() {
            return series().replace('/', '.');
        }

        private Stream<String> names() {
            return Stream.of(saved.getName(), saved.getSource(), longName()).distinct();
        }

        public String hostPath() {
            return saved.getSource().startsWith("/") ? saved.getSource() : "";
        }

        /** Returns what the record of a volume would say about its backups. */
        public VolumeRecord asVolume(Names names) {
            VolumeRecord.Builder volume =
                    VolumeRecord.newBuilder().setName(names.of(this)).setBackupReview(saved.getReview());
            volume.getLastBackupBuilder()
                    .setSnapshot(saved.getReview().getVerdict().getSnapshot());
            return volume.build();
        }
    }

    /** The names under which commands show the data of all projects. */
    public static final class Names {
        private final ClusterState state;
        private final Map<String, Long> counts;

        public Names(ClusterState state) {
            this.state = state;
            this.counts = all(state).stream()
                    .flatMap(ProjectBackups::data)
                    .flatMap(Data::names)
                    .collect(Collectors.groupingBy(name -> name, Collectors.counting()));
        }

        /** Returns the short name, unless a volume of the cluster or other data has it too. */
        public String of(Data data) {
            String name = data.saved().getName();
            return !isOfCluster(state, name) && counts.getOrDefault(name, 0L) == 1 ? name : data.longName();
        }
    }

    public static List<ProjectBackup> all(ClusterState state) {
        Cluster cluster = state.cluster();
        return cluster == null ? List.of() : cluster.getBackups().getProjectsList();
    }

    public static boolean covers(ClusterState state, Node node, String project) {
        return covers(
                state,
                new Project(node, ReportedProject.newBuilder().setName(project).build()));
    }

    /** A node that saves its data needs the repository's key, which a manager has in any case. */
    public static boolean covers(ClusterState state, Project project) {
        return project.node().getRole() == NodeRole.MANAGER
                || ProjectPolicy.of(state, project) == ProjectPolicy.APPROVED
                || of(state, project).filter(ProjectBackup::getArrived).isPresent();
    }

    public static Optional<ProjectBackup> of(ClusterState state, Project project) {
        return of(state, project.node().getId(), project.name());
    }

    public static Optional<ProjectBackup> of(ClusterState state, String nodeId, String name) {
        return all(state).stream().filter(each -> isAt(each, nodeId, name)).findFirst();
    }

    private static boolean isAt(ProjectBackup record, String nodeId, String name) {
        return record.getNodeId().equals(nodeId) && record.getName().equals(name);
    }

    /** Returns the project of a record, unless it is down or its node was removed. */
    public static Optional<Project> project(ClusterState state, ProjectBackup record) {
        Node node = state.nodes().get(record.getNodeId());
        return node == null ? Optional.empty() : Project.of(node, record.getName());
    }

    /** Returns {@code NODE/NAME}. */
    public static String qualifiedName(ClusterState state, ProjectBackup record) {
        Node node = state.nodes().get(record.getNodeId());
        return node == null ? record.getKey() : DisplayFormat.name(node) + "/" + record.getName();
    }

    /** Returns the record that {@code NAME}, {@code NODE/NAME} or a key means. */
    public static Optional<ProjectBackup> find(ClusterState state, String reference) {
        List<ProjectBackup> found = all(state).stream()
                .filter(each -> each.getKey().equals(reference))
                .toList();
        if (found.isEmpty() || project(state, found.getFirst()).isEmpty()) {
            List<ProjectBackup> named = all(state).stream()
                    .filter(each -> List.of(
                                    each.getName(), qualifiedName(state, each), each.getNodeId() + "/" + each.getName())
                            .contains(reference))
                    .toList();
            found = named.isEmpty() ? found : named;
        }
        if (found.stream().filter(each -> !each.getGone()).count() == 1) {
            found = found.stream().filter(each -> !each.getGone()).toList();
        } else if (found.size() > 1) {
            throw new CommandException(
                    Code.INVALID_ARGUMENT,
                    "several projects named  " + reference + " have backups; choose one of "
                            + found.stream()
                                    .map(each -> each.getNodeId() + "/" + each.getName() + " (" + each.getKey() + ")")
                                    .collect(Collectors.joining(", ")));
        }
        return found.stream().findFirst();
    }

    public static Stream<Data> data(ProjectBackup record) {
        return record.getDataList().stream().map(saved -> new Data(record, saved));
    }

    /** Returns the data of a project that a name means, unless a volume of the cluster has that name. */
    public static Optional<Data> findData(ClusterState state, String name) {
        List<Data> found = named(state, name);
        if (found.size() > 1) {
            throw new CommandException(
                    Code.INVALID_ARGUMENT,
                    "several projects have backups of " + name + "; choose one of "
                            + found.stream().map(Data::longName).collect(Collectors.joining(", ")));
        }
        return found.stream().findFirst();
    }

    private static boolean isOfCluster(ClusterState state, String name) {
        VolumeRecord volume = state.volumes().get(name);
        return volume != null && !ProtectedProjects.includes(volume);
    }

    private static List<Data> named(ClusterState state, String name) {
        return isOfCluster(state, name)
                ? List.of()
                : all(state).stream()
                        .flatMap(ProjectBackups::data)
                        .filter(data -> data.names().anyMatch(name::equals))
                        // Data that has passed to another app is still in the last backup of the former one.
                        .collect(Collectors.groupingBy(
                                data -> data.project().getGone(), TreeMap::new, Collectors.toList()))
                        .values()
                        .stream()
                        .limit(1)
                        .flatMap(List::stream)
                        .toList();
    }

    /** Records the start of a backup, and returns the project's key. */
    public static String start(ClusterState state, ClusterBackups.Builder backups, ProjectBackup wanted, Instant now) {
        Node node = Lookups.require(state, Kind.NODE, wanted.getNodeId());
        if (!covers(state, node, wanted.getName())) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION,
                    "node " + DisplayFormat.name(node) + " is not approved for backups; run \""
                            + ProjectPolicy.APPROVED.command(node) + "\"");
        }
        ProjectBackup.Builder record = backups.getProjectsBuilderList().stream()
                .filter(each -> isAt(each.build(), node.getId(), wanted.getName()))
                .findFirst()
                .orElseGet(() -> add(state, backups, node, wanted.getName()));
        return record.clearGone().setStartedAt(ProtoTimes.timestamp(now)).getKey();
    }

    private static ProjectBackup.Builder add(
            ClusterState state, ClusterBackups.Builder backups, Node node, String name) {
        if (backups.getProjectsCount() >= RECORDS_MAX) {
            backups.removeProjects(IntStream.range(0, backups.getProjectsCount())
                    .filter(index -> backups.getProjects(index).getGone()
                            || state.nodes().get(backups.getProjects(index).getNodeId()) == null)
                    .findFirst()
                    .orElseThrow(() -> new CommandException(
                            Code.FAILED_PRECONDITION, "a cluster backs up at most " + RECORDS_MAX + " projects")));
        }
        String first = DisplayFormat.name(node).replaceAll("[^\\w.-]", "_") + "/" + name;
        Set<String> taken =
                backups.getProjectsList().stream().map(ProjectBackup::getKey).collect(Collectors.toSet());
        return backups.addProjectsBuilder()
                .setKey(OldData.unused(first, taken::contains))
                .setNodeId(node.getId())
                .setName(name)
                .setGeneration(1);
    }

    /** Records the end of a backup. What the owner has accepted meanwhile stays. */
    public static void finish(ClusterBackups.Builder backups, ProjectBackup result, Instant now) {
        ProjectBackup.Builder record = require(backups, result.getKey());
        if (result.getOutcome().getError().isEmpty()) {
            record.setAsOf(record.hasStartedAt() ? record.getStartedAt() : ProtoTimes.timestamp(now));
        }
        record.clearStartedAt().getOutcomeBuilder().setError(result.getOutcome().getError());
        if (!result.getOutcome().getError().isEmpty()) {
            return;
        }
        Map<String, BackupReview> before = new HashMap<>();
        record.getDataList().forEach(data -> before.put(data.getName(), data.getReview()));
        List<ProjectBackup.Data> lacking = record.getDataList().stream()
                .filter(data -> result.getOmissionsList().stream()
                        .anyMatch(omission ->
                                omission.getMissing() && omission.getSource().equals(data.getSource())))
                .toList();
        record.clearData().addAllData(lacking);
        for (ProjectBackup.Data data : result.getDataList()) {
            BackupReview.Builder review =
                    before.getOrDefault(data.getName(), BackupReview.getDefaultInstance()).toBuilder()
                            .setVerdict(data.getReview().getVerdict());
            if (review.getVerdict().getSuspicion().isEmpty()) {
                review.clearRestoredSnapshot();
            }
            record.addData(data.toBuilder().setReview(review));
        }
        record.clearOmissions()
                .addAllOmissions(result.getOmissionsList())
                .clearImages()
                .addAllImages(result.getImagesList())
                .clearNetworks()
                .addAllNetworks(result.getNetworksList())
                .setDirectory(result.getDirectory())
                .setFirstPass(result.getFirstPass())
                .setFingerprint(result.getFingerprint())
                .setBytes(result.getBytes())
                .setSeveralMoments(result.getSeveralMoments())
                .getOutcomeBuilder()
                .setSucceededAt(ProtoTimes.timestamp(now));
    }

    public static void forget(ClusterBackups.Builder backups, String key) {
        List<ProjectBackup> others = backups.getProjectsList().stream()
                .filter(each -> !each.getKey().equals(key))
                .toList();
        List<DrillRecord> drills = backups.getDrillsList().stream()
                .filter(each -> !each.getApp().equals(key))
                .toList();
        backups.clearProjects().addAllProjects(others).clearDrills().addAllDrills(drills);
    }

    private static ProjectBackup.Builder require(ClusterBackups.Builder backups, String key) {
        return backups.getProjectsBuilderList().stream()
                .filter(each -> each.getKey().equals(key))
                .findFirst()
                .orElseThrow(() -> new CommandException(
                        Code.NOT_FOUND,
                        "project " + key + " has no backup in this repository; run \"skep backup run\""));
    }

    /** Makes the latest backup of some data the one that later ones are compared with, and returns its ID. */
    public static String accept(ClusterState state, ClusterBackups.Builder backups, Data data) {
        BackupReview review =
                BackupRecords.accepted(data.asVolume(new Names(state))).getBackupReview();
        require(backups, data.project().getKey()).getDataBuilderList().stream()
                .filter(each -> each.getName().equals(data.saved().getName()))
                .forEach(each -> each.setReview(review));
        return review.getAcceptedSnapshot();
    }

    /** Records a restore. On another node, the project keeps its backups and its HTTPS names. */
    public static void restored(
            Transaction transaction,
            Instant now,
            ClusterBackups.Builder backups,
            UpdateBackups.ProjectRestored change) {
        ProjectBackup.Builder record = require(backups, change.getKey());
        record.setGeneration(record.getGeneration() + 1)
                .clearStartedAt()
                .getOutcomeBuilder()
                .clearError();
        record.getDataBuilderList().stream()
                .filter(data -> change.containsSnapshots(data.getName()))
                .forEach(data ->
                        data.getReviewBuilder().setRestoredSnapshot(change.getSnapshotsOrThrow(data.getName())));
        if (record.getNodeId().equals(change.getNodeId())) {
            return;
        }
        moveNames(transaction, record.getName(), record.getNodeId(), change.getNodeId());
        ClusterState state = transaction.state();
        Node owner = Lookups.require(state, Kind.NODE, change.getNodeId());
        Timestamp asOf = restoredMoment(record, change);
        ProtectedProjects.on(state, record.getNodeId(), record.getName()).stream()
                .flatMap(recipe -> ProtectedProjects.records(state, recipe))
                .forEach(volume -> transaction.put(
                        Kind.VOLUME, PeriodicCopies.takenOverByBackup(state, volume, owner, asOf, now)));
        List.copyOf(record.getFormerNodesMap().keySet()).stream()
                .filter(id -> state.nodes().get(id) == null)
                .forEach(record::removeFormerNodes);
        String lost = record.getNodeId();
        for (ClusterBackups.Builder other : backups.getOthersBuilderList()) {
            nextGeneration(other, lost, record.getName())
                    .ifPresent(
                            next -> move(other, next.putFormerNodes(lost, next.getGeneration()), change.getNodeId()));
        }
        move(backups, record.putFormerNodes(lost, record.getGeneration()), change.getNodeId());
    }

    /** Only the moment of the last backup is recorded; after an older one, every file counts as newer. */
    private static Timestamp restoredMoment(ProjectBackup.Builder record, UpdateBackups.ProjectRestored change) {
        boolean isLast = record.getDataList().stream()
                .allMatch(data -> data.getReview()
                        .getVerdict()
                        .getSnapshot()
                        .equals(change.getSnapshotsMap().get(data.getName())));
        return isLast ? record.getAsOf() : Timestamp.getDefaultInstance();
    }

    /** Gives a project's HTTPS names and the record of its backups to the node that has it now. */
    public static void follow(Transaction transaction, String project, String fromId, String toId) {
        moveNames(transaction, project, fromId, toId);
        Cluster.Builder cluster = Lookups.requireCluster(transaction.state()).toBuilder();
        for (ClusterBackups.Builder backups : Stream.concat(
                        Stream.of(cluster.getBackupsBuilder()),
                        cluster.getBackupsBuilder().getOthersBuilderList().stream())
                .toList()) {
            nextGeneration(backups, fromId, project).ifPresent(record -> {
                move(backups, record, toId);
                transaction.put(Kind.CLUSTER, cluster.build());
            });
        }
    }

    private static Optional<ProjectBackup.Builder> nextGeneration(
            ClusterBackups.Builder backups, String nodeId, String project) {
        return backups.getProjectsList().stream()
                .filter(each -> isAt(each, nodeId, project))
                .findFirst()
                .map(record -> record.toBuilder()
                        .setGeneration(record.getGeneration() + 1)
                        .clearStartedAt());
    }

    private static void move(ClusterBackups.Builder backups, ProjectBackup.Builder record, String nodeId) {
        BackupRules.copy(backups, record.getNodeId(), nodeId);
        ProjectBackup moved = record.clearGone()
                .setArrived(true)
                .clearFingerprint()
                .setNodeId(nodeId)
                .removeFormerNodes(nodeId)
                .build();
        List<ProjectBackup> others = backups.getProjectsList().stream()
                .filter(each ->
                        !isAt(each, nodeId, moved.getName()) && !each.getKey().equals(moved.getKey()))
                .toList();
        backups.clearProjects().addAllProjects(others).addProjects(moved);
    }

    private static void moveNames(Transaction transaction, String project, String fromId, String toId) {
        Node.Builder to = Lookups.require(transaction.state(), Kind.NODE, toId).toBuilder();
        Node from = transaction.state().nodes().get(fromId);
        if (from == null) {
            return;
        }
        Node.Builder left = from.toBuilder();
        left.getDescriptionBuilder()
                .getProjectsBuilder()
                .clearProjects()
                .addAllProjects(Project.of(from).stream()
                        .filter(each -> !each.name().equals(project))
                        .map(Project::report)
                        .toList());
        left.getProjectNamesBuilder().clearStored();
        for (ProjectNames.StoredLabels stored : from.getProjectNames().getStoredList()) {
            (stored.getProject().equals(project) ? to : left)
                    .getProjectNamesBuilder()
                    .addStored(stored);
        }
        List<String> approved = from.getProjectNames().getApprovedList();
        if ((approved.contains(project) || ProjectPolicy.of(transaction.state(), from) == ProjectPolicy.APPROVED)
                && !to.getProjectNames().getApprovedList().contains(project)) {
            to.getProjectNamesBuilder().addApproved(project);
        }
        left.getProjectNamesBuilder()
                .clearApproved()
                .addAllApproved(approved.stream()
                        .filter(other -> !other.equals(project))
                        .toList());
        // Its logins and public names go with it.
        Stream.concat(from.getProjectNames().getFormerList().stream(), from.getProjectNames().getClaimsList().stream())
                .filter(claim -> claim.getProject().equals(project))
                .forEach(to.getProjectNamesBuilder()::addFormer);
        from.getProjectNames().getProbesMap().forEach((service, probe) -> {
            if (service.startsWith(project + "/")) {
                left.getProjectNamesBuilder().removeProbes(service);
                to.getProjectNamesBuilder().putProbes(service, probe);
            }
        });
        transaction.put(Kind.NODE, left.build());
        transaction.put(Kind.NODE, to.build());
    }

    /** Returns the last drill of a stack, or of a project by its key. */
    public static Optional<DrillRecord> drill(ClusterState state, String app) {
        return Lookups.requireCluster(state).getBackups().getDrillsList().stream()
                .filter(each -> each.getApp().equals(app))
                .findFirst();
    }

    public static void drilled(ClusterState state, ClusterBackups.Builder backups, DrillRecord result, Instant now) {
        DrillRecord.Builder next = result.toBuilder().clearLog().clearPassedAt().setAt(ProtoTimes.timestamp(now));
        if (result.getResult() == DrillRecord.Result.PASSED) {
            next.setPassedAt(next.getAt());
        } else {
            drill(state, result.getApp())
                    .filter(DrillRecord::hasPassedAt)
                    .ifPresent(last -> next.setPassedAt(last.getPassedAt()));
        }
        List<DrillRecord> others = backups.getDrillsList().stream()
                .filter(each -> !each.getApp().equals(result.getApp()))
                .toList();
        backups.clearDrills()
                .addAllDrills(others.subList(Math.max(0, others.size() + 1 - DRILLS_MAX), others.size()))
                .addDrills(next);
    }
}
