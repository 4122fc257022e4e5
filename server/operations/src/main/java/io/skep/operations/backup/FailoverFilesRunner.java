package io.skep.operations.backup;

import io.skep.apitypes.backup.AppBackupCalls;
import io.skep.apitypes.json.JsonDecoder;
import io.skep.apitypes.stack.StackFiles;
import io.skep.common.LeaderJob;
import io.skep.common.LeaderRunner;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.text.ControlCharacters;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.deployment.update.StackHistory;
import io.skep.control.deployment.update.StackSources;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.StackUpdates;
import io.skep.manager.ClusterAccess;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.SavedPaths;
import io.skep.wire.Service;
import io.skep.wire.StackSource;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeRecord;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes the stored files of a stack that has failed over to its project directory on the new node. Only an
 * administrator's files qualify, because they choose paths of that host. The lost node supplies nothing.
 */
public final class FailoverFilesRunner implements LeaderRunner<ClusterAccess> {
    private static final Logger LOG = LoggerFactory.getLogger(FailoverFilesRunner.class);
    private static final Duration PERIOD = Duration.ofSeconds(2);
    private static final Duration RETRY_DELAY = Duration.ofSeconds(15);

    /** The next leader need not know these, because a second delivery finds the files in place. */
    private final Set<Delivery> done = ConcurrentHashMap.newKeySet();

    /**
     * @param away whether the data is known to have left its home, which a replicated volume does not record
     * @param lostHosts otherwise, the host names of the lost nodes
     */
    private record Delivery(StackSource source, String nodeId, boolean away, Set<String> lostHosts) {}

    @Override
    public String purpose() {
        return "write Compose files after a failover";
    }

    @Override
    public Duration period() {
        return PERIOD;
    }

    @Override
    public List<LeaderJob> jobs(ClusterAccess cluster) {
        Set<Delivery> wanted = deliveries(cluster.localState());
        done.retainAll(wanted);
        return wanted.stream()
                .filter(delivery -> !done.contains(delivery))
                .map(delivery -> LeaderJob.once(
                        "files of stack " + delivery.source().getStack() + " for node " + delivery.nodeId(),
                        RETRY_DELAY,
                        _ -> {
                            try {
                                deliver(cluster, delivery);
                            } catch (IOException e) {
                                throw new UncheckedIOException(e);
                            }
                        }))
                .toList();
    }

    private static Set<Delivery> deliveries(ClusterState state) {
        Set<String> lostHosts = state.nodes().values().stream()
                .filter(Nodes::isLost)
                .map(node -> node.getDescription().getHostname())
                .collect(Collectors.toSet());
        Set<Delivery> deliveries = new HashSet<>();
        for (VolumeRecord volume : state.volumes().values()) {
            boolean away = PeriodicCopies.isAway(volume);
            String stack = volume.getStack();
            if (stack.isEmpty() || !(away || (volume.hasReplication() && !lostHosts.isEmpty()))) {
                continue;
            }
            StackSource source = StackSources.latest(state, stack, new StackHistory(state, stack));
            if (source != null
                    && source.getByAdministrator()
                    && !source.hasRemoval()
                    && !PeriodicCopies.isInstalling(volume)) {
                deliveries.add(new Delivery(source, volume.getNodeId(), away, away ? Set.of() : lostHosts));
            }
        }
        return deliveries;
    }

    /** Does nothing yet while the node has no task of the stack. */
    private void deliver(ClusterAccess cluster, Delivery delivery) throws IOException, InterruptedException {
        ClusterState state = cluster.localState();
        StackSource source = delivery.source();
        Node node = state.nodes().get(delivery.nodeId());
        if (node == null
                || !Nodes.isReady(node)
                || !NodeCapabilities.isSkep(node)
                || !runs(state, node, source.getStack())) {
            return;
        }
        StackFiles files = JsonDecoder.read(
                StackFiles.class, JsonView.read(source.getFiles().toByteArray()));
        if (hasLeft(state, delivery, files.origin(), node)) {
            List<String> data = state.volumes().values().stream()
                    .filter(volume -> volume.getNodeId().equals(node.getId())
                            && !volume.getHostPath().isEmpty())
                    .map(VolumeRecord::getHostPath)
                    .toList();
            FailoverFiles wanted =
                    new FailoverFiles(files, ProtoTimes.instant(source.getMeta().getUpdatedAt()), data);
            RemoteAppNodes nodes = new RemoteAppNodes(cluster);
            SavedPaths changes =
                    wanted.changes(nodes.savePaths(node, new AppBackupCalls.Selection(wanted.paths(), data)));
            for (String warning :
                    nodes.restorePaths(node, changes.toByteArray(), true).warnings()) {
                LOG.warn(
                        "stack {} on node {}: {}",
                        source.getStack(),
                        DisplayFormat.name(node),
                        ControlCharacters.escape(warning));
            }
        }
        done.add(delivery);
    }

    private static boolean runs(ClusterState state, Node node, String stack) {
        return state.tasks().values().stream()
                .anyMatch(task -> task.getNodeId().equals(node.getId())
                        && task.getDesiredState() == TaskState.RUNNING
                        && StackUpdates.stackOf(task.getServiceAnnotations()).equals(stack));
    }

    /** Returns whether the files come from a directory of another node, which may have been removed since. */
    private static boolean hasLeft(ClusterState state, Delivery delivery, StackFiles.Origin origin, Node node) {
        if (!origin.directory().startsWith("/")
                || origin.host().equals(node.getDescription().getHostname())) {
            return false;
        } else if (!delivery.away()) {
            return delivery.lostHosts().contains(origin.host());
        }
        return state.nodes().values().stream()
                        .anyMatch(other -> other.getDescription().getHostname().equals(origin.host()))
                || state.services().values().stream()
                        .filter(service -> StackUpdates.stackOf(service)
                                .equals(delivery.source().getStack()))
                        .anyMatch(service -> origin.directory().equals(projectDirectory(service)));
    }

    private static String projectDirectory(Service service) {
        return service.getSpec().getAnnotations().getLabelsOrDefault(SkepLabel.PROJECT_DIRECTORY.key(), "");
    }
}
