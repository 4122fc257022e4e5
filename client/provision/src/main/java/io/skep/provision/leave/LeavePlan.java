package io.skep.provision.leave;

import io.skep.apitypes.follow.FollowRoutes;
import io.skep.apitypes.volume.VolumeDetails;
import io.skep.common.adopt.MovedVolume;
import io.skep.common.adopt.ReturnRequest;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.common.volume.MountLabels;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.deploy.StackRemoval;
import io.skep.compose.export.StackComposeFile;
import io.skep.http.DockerSnapshot;
import io.skep.provision.apply.NodeDeparture;
import io.skep.provision.plan.ClusterNode;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Chooses the stacks that leave, and describes what becomes of them and of the host. It changes nothing. */
final class LeavePlan {
    private final StackApi manager;
    private final ServiceOperations operations;
    private final LeavingHost host;
    private final ComposeProgram compose;
    private final String nodeId;
    private final LeaveRequest request;
    private final ClusterContents cluster;
    private final DockerSnapshot adoption;
    private final LeaveFindings findings = new LeaveFindings("", new ArrayList<>());
    private final Set<String> leaving = new TreeSet<>();
    private final List<StackReturn> stacks = new ArrayList<>();
    private final List<String> running = new ArrayList<>();
    private final List<String> completed = new ArrayList<>();
    private final EndingProtections protections;

    /** @param interrupted an earlier run, which may have stopped services */
    LeavePlan(
            StackApi manager,
            ServiceOperations operations,
            ComposeProgram compose,
            String nodeId,
            LeaveRequest request,
            @Nullable LeaveJournal interrupted)
            throws IOException {
        this.manager = manager;
        this.operations = operations;
        this.host = compose.host();
        this.compose = compose;
        this.nodeId = nodeId;
        this.request = request;
        this.cluster = ClusterContents.read(manager);
        this.adoption = host.adoption();
        this.protections = new EndingProtections(manager);
        if (interrupted != null) {
            List<String> down = cluster.services().stream()
                    .filter(service -> service.flag("Down"))
                    .map(service -> service.text("ID"))
                    .toList();
            interrupted.running().stream().filter(down::contains).forEach(running::add);
            interrupted.completed().stream().filter(down::contains).forEach(completed::add);
        }
        cluster.services().stream().filter(cluster::isRunning).forEach(service -> running.add(service.text("ID")));
        cluster.services().stream().filter(cluster::hasCompleted).forEach(service -> completed.add(service.text("ID")));
    }

    List<StackReturn> stacks() {
        return stacks;
    }

    EndingProtections protections() {
        return protections;
    }

    /** Docker Engines cannot manage a cluster of Skep. */
    boolean endsCluster() {
        return request.isWholeHost() && cluster.otherSkepNodes(nodeId) == 0;
    }

    LeaveFindings make(NodeDeparture departure) throws IOException {
        select();
        StackReturn.Context context = new StackReturn.Context(
                manager,
                operations,
                compose,
                new ImageTagging(
                        manager, host.skep().api(), cluster, request.isWholeHost() ? leaving : cluster.stacks()),
                nodeId,
                host.readJson("/etc/skep/daemon.json").text("shared-volume-root"),
                completed);
        Map<String, Set<String>> entries = new HashMap<>();
        List<String> projects = new ArrayList<>();
        for (String stack : leaving) {
            ComposeHome home = ComposeHome.find(host, stack, cluster, adoption.projects(), request.directory());
            Set<String> present = new HashSet<>(host.list(home.directory()));
            stacks.add(new StackReturn(
                    context, cluster, stack, home, entries.computeIfAbsent(home.directory(), _ -> present)));
            stacks.getLast().plan(cluster, findings.of(stack));
            planTies(stack, findings.of(stack));
            projects.add(home.project());
        }
        planRequirements();
        if (request.isWholeHost()) {
            planHost(departure);
            host.step("return-check", new ReturnRequest(volumes(cluster, List.of()), Map.of(), projects))
                    .forEach(findings::add);
        } else {
            findings.note(
                    "it stays a node. Docker Compose uses its engine, and the cluster treats these stacks as projects");
        }
        return findings;
    }

    private void select() throws IOException {
        for (String stack : Stream.concat(request.stacks().stream(), request.kept().stream())
                .toList()) {
            if (!cluster.stacks().contains(stack)) {
                throw StackRemoval.notFound(stack);
            }
        }
        leaving.addAll(request.stacks());
        if (!request.isWholeHost()) {
            return;
        }
        for (String stack : cluster.stacks()) {
            boolean tied = endsCluster() || cluster.needs(stack, nodeId);
            if (tied && request.kept().contains(stack)) {
                findings.of(stack)
                        .block(
                                "it cannot stay in the cluster without this host; first move its data, and remove constraints that name the host");
            } else if (tied || cameFromHost(stack)) {
                leaving.add(stack);
            }
        }
        leaving.removeAll(request.kept());
        for (int size = 0; size < leaving.size(); ) {
            size = leaving.size();
            List.copyOf(leaving).forEach(stack -> leaving.addAll(sharingData(stack)));
            leaving.removeAll(request.kept());
        }
    }

    private boolean cameFromHost(String stack) {
        return adoption.projects().containsKey(stack)
                || cluster.servicesOf(stack).stream()
                        .anyMatch(service -> service.text("Spec", "Labels", SkepLabel.PROJECT_NODE.key())
                                .equals(nodeId));
    }

    /** Returns the staying stacks that would lose data with a stack, or take it away from it in a later move. */
    private Set<String> sharingData(String stack) {
        return cluster.volumesOf(stack).stream()
                .filter(volume -> volume.kind() != VolumeDetails.Kind.LOCAL)
                .flatMap(volume -> cluster.volumes().stream()
                        .filter(other -> other.equals(volume)
                                || (!other.hostPath().isEmpty()
                                        && !volume.hostPath().isEmpty()
                                        && other.ownerId().equals(volume.ownerId())
                                        && MountLabels.overlap(other.hostPath(), volume.hostPath()))))
                .flatMap(volume -> cluster.users(volume).stream())
                .filter(other -> !leaving.contains(other))
                .collect(Collectors.toCollection(TreeSet::new));
    }

    private List<JsonView> stayingServices() {
        return cluster.services().stream()
                .filter(service -> !leaving.contains(ClusterContents.stack(service)))
                .toList();
    }

    private void planTies(String stack, LeaveFindings own) throws IOException {
        sharingData(stack)
                .forEach(other -> own.block("it shares data with stack " + other + "; let both leave, or neither"));
        if (manager.find(FollowRoutes.INSPECT.at(stack)) != null) {
            own.warn("it is no longer deployed from git");
        }
        for (JsonView service : cluster.servicesOf(stack)) {
            if (!running.contains(service.text("ID")) && !ClusterContents.isScheduled(service)) {
                own.note("service " + StackComposeFile.key(stack, service) + " is not running, and is not started");
            }
            for (JsonView network : cluster.networksOf(service)) {
                boolean shared = stayingServices().stream()
                        .anyMatch(other -> cluster.networksOf(other).contains(network));
                boolean stays = shared || !leaving.contains(network.text("Labels", StackLabels.NAMESPACE));
                if (request.isWholeHost() && shared) {
                    own.warn("it no longer reaches the cluster's other services on network " + network.text("Name"));
                } else if (!request.isWholeHost() && stays && !network.flag("Attachable")) {
                    own.block("network " + network.text("Name")
                            + " stays in the cluster, and admits no containers; create it again with --attachable");
                }
            }
        }
    }

    private void planRequirements() throws IOException {
        ClusterNode node = ClusterNode.of(cluster.node(nodeId));
        if (!leaving.isEmpty() && !(node.ready() && node.active())) {
            findings.block("the node must be ready and active to receive data and images; run: skep node activate "
                    + node.hostname());
        }
        if (!leaving.isEmpty() && compose.kind().isEmpty()) {
            findings.block(
                    "Docker Compose is not installed; install the package docker-compose, or Docker's docker-compose-plugin");
        }
    }

    private void planHost(NodeDeparture departure) throws IOException {
        findings.note(
                "Skep stops, and Docker runs again. Skep's backups, proxy, DNS names and notifications end on this host");
        protections.plan(cluster, nodeId, findings);
        if (endsCluster()) {
            findings.note("it is the last Skep node, so the cluster ends");
            if (cluster.nodes().size() > 1) {
                findings.warn("afterwards, run \"docker swarm leave\" on each Docker Engine worker");
            }
            return;
        }
        departure.plan(nodeId).forEach(findings::add);
        findings.note(
                "it leaves the cluster and its file. Once the stacks run, the old data that moves left of their volumes is deleted");
        stayingServices().stream().map(ClusterContents::stack).forEach(stack -> {
            findings.of(stack).note("it stays in the cluster");
            if (cameFromHost(stack)) {
                findings.of(stack).warn("do not start its project on this host, which has none of its current data");
            }
        });
        for (VolumeDetails volume : cluster.volumes()) {
            Set<String> users = cluster.users(volume);
            boolean here = volume.ownerId().equals(nodeId);
            String stack = Objects.requireNonNullElse(volume.stack(), "");
            if (users.isEmpty()
                    && !StackLabels.isProject(stack)
                    && !here
                    && !volume.ownerId().isEmpty()
                    && (leaving.contains(stack) || cameFromHost(stack))) {
                findings.warn("the unused " + DataGathering.describe(volume) + " stays on node " + volume.ownerName()
                        + "; to take it along, first run skep volume move");
            } else if (volume.replication() != null
                    && volume.replication().standbyId().equals(nodeId)
                    && !protections.covers(volume)
                    && Collections.disjoint(users, leaving)) {
                findings.warn("volume " + volume.name() + " loses its standby");
            }
        }
    }

    /** Fails if the host has got data that must stay in the cluster. */
    void requireNothingStranded(ClusterContents now) throws IOException {
        for (String stack : now.stacks()) {
            if (request.isWholeHost() && !leaving.contains(stack) && (endsCluster() || now.needs(stack, nodeId))) {
                throw new IOException("stack " + stack + " has come to this host since the plan");
            }
        }
    }

    LeaveJournal journal() {
        List<JsonView> foreign = stacks.stream()
                .flatMap(stack -> stack.services().stream()
                        .flatMap(service -> cluster.networksOf(service).stream())
                        .filter(network ->
                                !network.text("Labels", StackLabels.NAMESPACE).equals(stack.stack())))
                .distinct()
                .toList();
        return new LeaveJournal(
                LeaveJournal.Stage.STOPPING,
                request,
                nodeId,
                endsCluster(),
                running,
                completed,
                List.of(),
                foreign,
                List.of());
    }

    /** Returns the host's volumes, without the stale copies and the caches of the cluster. */
    List<MovedVolume> volumes(ClusterContents now, List<ReturnedProject> projects) throws IOException {
        Set<String> skipped = new HashSet<>();
        projects.forEach(project -> skipped.addAll(project.exported()));
        for (VolumeDetails volume : now.volumes()) {
            if (DataGathering.isReplicated(volume)
                    && volume.ownerId().equals(nodeId)
                    && !protections.covers(volume)
                    && now.users(volume).isEmpty()) {
                findings.block("the unused volume " + volume.name()
                        + " is replicated; run: skep volume replicate --undo " + volume.name());
            }
            boolean stale = volume.ownerId().isEmpty()
                    ? volume.copies().stream()
                            .anyMatch(copy ->
                                    copy.nodeId().equals(nodeId) && copy.status() == VolumeDetails.CopyStatus.STALE)
                    : !volume.ownerId().equals(nodeId);
            if (stale || volume.kind() == VolumeDetails.Kind.SHARED) {
                skipped.add(volume.name());
            }
        }
        Set<String> mounted = host.skep().api().list("/containers/json?all=1").stream()
                .filter(container -> !container.has("Labels", "com.docker.swarm.task.id"))
                .flatMap(container -> container.list("Mounts").stream())
                .map(mount -> mount.text("Name"))
                .collect(Collectors.toSet());
        List<MovedVolume> handed = new ArrayList<>();
        for (JsonView volume : host.skep().api().get("/volumes").list("Volumes")) {
            String name = volume.text("Name");
            boolean cache = volume.has("Labels", SkepLabel.FILES.key())
                    && !volume.text("Labels", SkepLabel.VOLUME.key()).matches("pinned|replicated");
            // Those of tasks vanish with them.
            boolean scratch = name.matches("[0-9a-f]{64}")
                    && !adoption.volume(name).has()
                    && projects.stream()
                            .flatMap(project -> project.services().stream())
                            .noneMatch(service -> service.data().containsValue(name));
            if (!skipped.contains(name) && (mounted.contains(name) || !(cache || scratch))) {
                handed.add(new MovedVolume(name, name, labels(volume)));
            }
        }
        return handed;
    }

    /** Compose warns of a project's volume that lacks its labels, and offers to delete one with another hash. */
    private static Map<String, String> labels(JsonView volume) {
        Map<String, String> labels = volume.texts("Labels");
        String stack = labels.remove(StackLabels.NAMESPACE);
        String name = volume.text("Name");
        labels.keySet()
                .removeIf(
                        label -> label.startsWith(SkepLabel.PREFIX) || label.equals("com.docker.compose.config-hash"));
        if (stack != null) {
            // It has a name now, so a prune must not take it.
            labels.remove("com.docker.volume.anonymous");
            labels.putIfAbsent(DockerSnapshot.PROJECT_LABEL, stack);
            labels.putIfAbsent(
                    "com.docker.compose.volume",
                    name.startsWith(stack + "_") ? name.substring(stack.length() + 1) : name);
        }
        return labels;
    }
}
