package io.skep.provision.leave;

import io.skep.apitypes.json.JsonEnums;
import io.skep.apitypes.volume.MoveDetails;
import io.skep.apitypes.volume.ReplicationDetails;
import io.skep.apitypes.volume.UsedData;
import io.skep.apitypes.volume.VolumeDetails;
import io.skep.apitypes.volume.VolumeMoveRoutes;
import io.skep.apitypes.volume.VolumeOwnership;
import io.skep.apitypes.volume.VolumeReplicationRoutes;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.text.ByteSizes;
import io.skep.common.volume.MountLabels;
import io.skep.compose.deploy.StackApi;
import io.skep.http.PollLoop;
import io.skep.provision.apply.HostTasks;
import io.skep.provision.apply.ManagerApi;
import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Brings the data of one stack to a node with the cluster's own moves, while its services run. */
final class DataGathering {
    private static final Duration POLL_PERIOD = Duration.ofMillis(250);
    private static final Duration PINNING_TIMEOUT = Duration.ofMinutes(1);
    private static final Set<VolumeDetails.CopyStatus> USABLE =
            Set.of(VolumeDetails.CopyStatus.CURRENT, VolumeDetails.CopyStatus.MOVING, VolumeDetails.CopyStatus.HELD);

    private final StackApi manager;
    private final ClusterContents cluster;
    private final String stack;
    private final String nodeId;

    /** The volumes that must be pinned before they can move, with their nodes. */
    private final Map<String, String> unpinned = new TreeMap<>();

    /** The targets of the anonymous volumes that would end with their tasks, by service. */
    private final Map<String, Set<String>> unnamed = new TreeMap<>();

    DataGathering(StackApi manager, ClusterContents cluster, String stack, String nodeId) {
        this.manager = manager;
        this.cluster = cluster;
        this.stack = stack;
        this.nodeId = nodeId;
    }

    void plan(ReturnedMounts mounts, LeaveFindings findings) throws IOException {
        for (VolumeDetails volume : cluster.volumesOf(stack)) {
            switch (volume.kind()) {
                case PINNED -> planPinned(volume, findings);
                case LOCAL -> planLocal(volume, findings);
                case SHARED ->
                    findings.warn("shared volume " + volume.name()
                            + " becomes a bind mount of its directory; keep that file system mounted");
                case UNKNOWN ->
                    findings.block("volume " + volume.name() + " is of an unknown kind; upgrade this client");
            }
        }
        for (JsonView service : cluster.servicesOf(stack)) {
            planPaths(service, findings);
            planUnnamed(service, mounts.known(service).keySet(), findings);
        }
    }

    private void planPinned(VolumeDetails volume, LeaveFindings findings) throws IOException {
        if (Boolean.TRUE.equals(volume.ambiguous())) {
            findings.block(ambiguous(volume));
        } else if (volume.ownerId().isEmpty() && ClusterContents.hasUnpinnedCopy(volume)) {
            planLocal(volume, findings);
        } else if (volume.ownerId().isEmpty()) {
            findings.warn(describe(volume) + " has no data yet, and starts empty");
        } else if (!USABLE.contains(volume.copies().getFirst().status())) {
            findings.block("the current data of " + describe(volume) + " on node " + volume.ownerName() + " is "
                    + JsonEnums.name(volume.copies().getFirst().status()) + "; bring it back first, see skep status");
        } else {
            if (isReplicated(volume)) {
                findings.note(describe(volume) + " stops being replicated, which copies it and restarts its services");
            }
            planMove(volume, volume.ownerId(), findings);
        }
    }

    private void planLocal(VolumeDetails volume, LeaveFindings findings) throws IOException {
        List<JsonView> options = cluster.servicesOf(stack).stream()
                .flatMap(service -> ClusterContents.container(service).list("Mounts").stream())
                .filter(mount -> mount.text("Source").equals(volume.name()))
                .map(mount -> mount.at("VolumeOptions"))
                .toList();
        if (options.stream()
                .anyMatch(each -> each.text("Labels", SkepLabel.VOLUME.key()).equals("ephemeral")
                        || each.has("DriverConfig", "Options", "device")
                        || !each.text("DriverConfig", "Name").matches("|local"))) {
            return;
        }
        Set<String> holders =
                volume.copies().stream().map(VolumeDetails.Copy::nodeId).collect(Collectors.toSet());
        Set<String> current = Stream.concat(
                        cluster.servicesOf(stack).stream()
                                .filter(service -> !ClusterContents.targets(volume, service)
                                        .isEmpty())
                                .flatMap(service -> cluster.runningTasks(service).stream())
                                .map(task -> task.text("NodeID")),
                        cluster.uses().stream()
                                .filter(use -> use.source().equals(volume.name()))
                                .map(UsedData.Mount::nodeId))
                .collect(Collectors.toSet());
        if (volume.options().containsKey("device") || !volume.driver().matches("|local")) {
            if (!holders.contains(nodeId)) {
                findings.block(describe(volume)
                        + " has a driver or a device, and is not defined on this host; create it there");
            }
        } else if (holders.size() == 1) {
            String holder = holders.iterator().next();
            planMove(volume, holder, findings);
            if (!holder.equals(nodeId)) {
                unpinned.put(volume.name(), holder);
            }
        } else if (current.contains(nodeId)) {
            findings.warn("several nodes have their own " + describe(volume) + "; only that of this host returns");
        } else {
            findings.block(ambiguous(volume));
        }
    }

    private static String ambiguous(VolumeDetails volume) {
        return describe(volume) + " exists on several nodes; choose one with: skep volume adopt " + volume.name()
                + " --node NODE";
    }

    private void planMove(VolumeDetails volume, String ownerId, LeaveFindings findings) throws IOException {
        JsonView owner = cluster.node(ownerId).at("Description");
        String node = owner.text("Hostname");
        if (ownerId.equals(nodeId)) {
            findings.note(describe(volume) + " is on this host");
        } else if (!owner.has("Engine", "Labels", SkepLabel.VERSION.key())) {
            findings.block(describe(volume) + " is on node " + node
                    + ", which runs Docker Engine; copy it with skep volume import");
        } else {
            long size = size(volume.name());
            findings.note(describe(volume) + (size == 0 ? "" : " (" + ByteSizes.format(size) + ")")
                    + " first moves here from node " + node
                    + ", which restarts its services"
                    + (volume.hostPath().isEmpty()
                            ? ""
                            : "; files that are already at that path are kept as old data"));
            if (!owner.at("Platform").equals(cluster.node(nodeId).at("Description", "Platform"))) {
                findings.warn(
                        "node " + node + " has another CPU architecture; rebuild the indexes of databases afterwards");
            }
        }
    }

    long size(String volume) throws IOException {
        return manager.call(VolumeRoutes.INSPECT.at(volume).withQuery(new VolumeDetails.Query(true))).copies().stream()
                .limit(1)
                .mapToLong(copy -> Objects.requireNonNullElse(copy.size(), 0L))
                .sum();
    }

    /** A move replaces the path on the host, which only its owner can decide for one that Skep does not manage. */
    private void planPaths(JsonView service, LeaveFindings findings) {
        String name = ClusterContents.name(service);
        for (JsonView mount : ClusterContents.container(service).list("Mounts")) {
            String target = ReturnedMounts.target(mount);
            List<UsedData.Mount> uses = cluster.uses().stream()
                    .filter(use -> use.service().equals(name) && use.type() == UsedData.Type.BIND)
                    .filter(use -> MountLabels.normalized(use.target()).equals(target))
                    .toList();
            List<String> nodes = uses.isEmpty()
                    ? cluster.runningTasks(service).stream()
                            .map(task -> task.text("NodeID"))
                            .toList()
                    : uses.stream().map(UsedData.Mount::nodeId).toList();
            String source = mount.text("Source");
            if (!source.startsWith("/")
                    || MountLabels.isSystemPath(source)
                    || isManaged(source)
                    || nodes.isEmpty()
                    || nodes.contains(nodeId)) {
                continue;
            }
            String where = source + " on node " + cluster.node(nodes.getFirst()).text("Description", "Hostname");
            if (mount.flag("ReadOnly") || uses.isEmpty()) {
                findings.warn("service " + name + " uses " + where + ", and will use this host's files at that path");
            } else {
                findings.block("service " + name + " writes to " + where + "; to have it moved here, add " + target
                        + " to the service's label " + SkepLabel.DATA_MOUNTS.key());
            }
        }
    }

    /** Returns whether a host path moves with the stack. */
    boolean isManaged(String path) {
        return cluster.volumesOf(stack).stream()
                .anyMatch(volume -> !volume.ownerId().isEmpty()
                        && MountLabels.isWithin(MountLabels.normalized(path), volume.hostPath()));
    }

    private void planUnnamed(JsonView service, Set<String> known, LeaveFindings findings) throws IOException {
        String name = ClusterContents.name(service);
        Set<String> settled = new HashSet<>(known);
        settled.addAll(MountLabels.entries(service.texts("Spec", "Labels"), SkepLabel.BACKUP_DISPOSABLE.key()));
        ClusterContents.container(service).list("Mounts").stream()
                .filter(mount -> !mount.text("Source").isEmpty()
                        || mount.has("VolumeOptions", "Labels", SkepLabel.FILES.key())
                        || mount.text("VolumeOptions", "Labels", SkepLabel.VOLUME.key())
                                .equals("ephemeral"))
                .forEach(mount -> settled.add(ReturnedMounts.target(mount)));
        for (JsonView task : cluster.runningTasks(service)) {
            JsonView node = cluster.node(task.text("NodeID"));
            String hostname = node.text("Description", "Hostname");
            if (!node.text("Status", "State").equals("ready")) {
                findings.warn("node " + hostname + " is down, and may run service " + name + " until it reconnects");
            } else if (!node.has("Description", "Engine", "Labels", SkepLabel.VERSION.key())) {
                findings.warn("node " + hostname + " runs Docker Engine, so any anonymous volume of service " + name
                        + " starts empty");
            } else {
                String container = task.text("Status", "ContainerStatus", "ContainerID");
                for (JsonView mount :
                        manager.find("/containers/" + container + "/json").list("Mounts")) {
                    String target = MountLabels.normalized(mount.text("Destination"));
                    if (mount.text("Type").equals("volume") && settled.add(target)) {
                        planUnnamed(service, target, findings);
                    }
                }
            }
        }
    }

    private void planUnnamed(JsonView service, String target, LeaveFindings findings) {
        String volume = "the anonymous volume at " + target + " of service " + ClusterContents.name(service);
        if (service.has("Spec", "Mode", "Replicated")) {
            findings.note(volume + " gets a name, and keeps its data");
            unnamed.computeIfAbsent(ClusterContents.name(service), _ -> new TreeSet<>())
                    .add(target);
        } else {
            findings.warn(volume + " starts empty; copy what you need with skep cp");
        }
    }

    void run(Consumer<String> progress) throws IOException, InterruptedException {
        for (Map.Entry<String, Set<String>> service : unnamed.entrySet()) {
            progress.accept("naming the anonymous volumes of " + service.getKey());
            name(service.getKey(), service.getValue());
        }
        for (Map.Entry<String, String> volume : unpinned.entrySet()) {
            manager.call(
                    VolumeRoutes.ADOPT.at(volume.getKey()).withBody(new VolumeOwnership.Adoption(volume.getValue())));
        }
        List<VolumeDetails> pending = pending(ClusterContents.read(manager));
        List<String> replicated = pending.stream()
                .filter(DataGathering::isReplicated)
                .map(VolumeDetails::name)
                .toList();
        for (String volume : replicated) {
            manager.call(VolumeReplicationRoutes.DISABLE.at(volume));
        }
        for (String volume : replicated) {
            progress.accept("ending the replication of volume " + volume);
            awaitConversion(volume);
        }
        for (VolumeDetails volume : pending) {
            // The volumes of a task move together.
            if (!manager.call(VolumeRoutes.INSPECT.at(volume.name())).ownerId().equals(nodeId)) {
                removeConstraints();
                move(volume, progress);
            }
        }
    }

    /** Returns the stack's pinned volumes that are not, or will not stay, plain directories on the node. */
    List<VolumeDetails> pending(ClusterContents now) {
        return now.volumesOf(stack).stream()
                .filter(volume -> volume.kind() == VolumeDetails.Kind.PINNED
                        && !volume.ownerId().isEmpty())
                .filter(volume -> !volume.ownerId().equals(nodeId)
                        || isReplicated(volume)
                        || (volume.move() != null && !volume.move().hasEnded()))
                .toList();
    }

    private void name(String service, Set<String> targets) throws IOException {
        new ManagerApi(manager).update("/services/" + service, spec -> {
            Map<String, String> labels = new JsonView(spec).texts("Labels");
            labels.merge(SkepLabel.BACKUP_MOUNTS.key(), String.join(",", targets), (old, added) -> old + "," + added);
            spec.put("Labels", labels);
        });
        HostTasks.await(
                PINNING_TIMEOUT,
                () -> manager.call(VolumeRoutes.LIST.at()).volumes().stream()
                                .filter(volume -> !volume.mountpoint().isEmpty())
                                .flatMap(volume -> volume.mounts().stream())
                                .filter(mount -> mount.service().equals(service))
                                .map(mount -> MountLabels.normalized(mount.target()))
                                .toList()
                                .containsAll(targets)
                        ? ""
                        : "the anonymous volumes of service " + service + " have no name yet");
    }

    private void awaitConversion(String volume) throws IOException, InterruptedException {
        ReplicationDetails result = PollLoop.every(POLL_PERIOD)
                .until(_ -> Optional.of(manager.call(VolumeReplicationRoutes.INSPECT.at(volume)))
                        .filter(state -> state.state() == ReplicationDetails.State.OFF
                                || state.wanted()
                                || !state.error().isEmpty()));
        if (result.state() != ReplicationDetails.State.OFF) {
            throw new IOException("volume " + volume + " is still replicated: " + result.message());
        }
    }

    /** Restarts no task, because each still fits its node. */
    private void removeConstraints() throws IOException {
        for (JsonView service : cluster.servicesOf(stack)) {
            String path = "/services/" + service.text("ID");
            if (!manager.get(path)
                    .list("Spec", "TaskTemplate", "Placement", "Constraints")
                    .isEmpty()) {
                new ManagerApi(manager).update(path, spec -> {
                    Map<String, @Nullable Object> task = new JsonView(spec).fields("TaskTemplate");
                    Map<String, @Nullable Object> placement = new JsonView(task).fields("Placement");
                    placement.remove("Constraints");
                    task.put("Placement", placement);
                    spec.put("TaskTemplate", task);
                });
            }
        }
    }

    private void move(VolumeDetails volume, Consumer<String> progress) throws IOException {
        MoveDetails move =
                manager.call(VolumeMoveRoutes.START.at(volume.name()).withBody(new MoveDetails.Request(nodeId, null)));
        String printed = "";
        while (!move.hasEnded()) {
            if (!move.message().equals(printed)) {
                printed = move.message();
                progress.accept("moving " + describe(volume) + ": " + printed);
            }
            move = manager.call(
                    VolumeMoveRoutes.INSPECT.at(volume.name()).withQuery(new MoveDetails.Query(move.version())));
        }
        if (move.phase() != MoveDetails.Phase.COMPLETED) {
            throw new IOException("failed to move " + describe(volume) + ": " + move.message());
        }
    }

    static boolean isReplicated(VolumeDetails volume) {
        ReplicationDetails replication = volume.replication();
        return replication != null && (replication.wanted() || replication.state() != ReplicationDetails.State.OFF);
    }

    static String describe(VolumeDetails volume) {
        return volume.hostPath().isEmpty() ? "volume " + volume.name() : volume.hostPath();
    }
}
