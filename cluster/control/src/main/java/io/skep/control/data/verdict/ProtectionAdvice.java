package io.skep.control.data.verdict;

import io.skep.apitypes.finding.Hint;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.common.text.ShellWords;
import io.skep.control.data.mount.ProtectedMounts;
import io.skep.control.data.replica.SyncSupport;
import io.skep.control.data.volume.Replicas;
import io.skep.control.model.Lookups;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.Service;
import io.skep.wire.VolumeRecord;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Chooses the next step towards a second copy among those that this cluster can take. */
final class ProtectionAdvice {
    private final ClusterState state;
    /** The nodes that run Skep and containers. */
    private final List<Node> nodes;

    ProtectionAdvice(ClusterState state) {
        this.state = state;
        this.nodes = state.nodes().values().stream()
                .filter(node -> NodeCapabilities.isSkep(node)
                        && Nodes.withoutExecutor(node).isEmpty())
                .toList();
    }

    /** Returns the steps for data, the one that this cluster can take at once first. */
    List<Hint> hints(SingleCopy data) {
        Node owner = state.nodes().get(data.nodeId());
        if (owner != null && !NodeCapabilities.isSkep(owner)) {
            return List.of(new Hint("back it up yourself: Skep copies no data from a Docker Engine", ""));
        }
        Hint copy = data.isCopyWanted()
                ? new Hint("see the state of its copy", "skep volume ls")
                : copy(data.service(), data.volume());
        if (data.isBackedUp()) {
            return List.of(copy);
        }
        Hint backup = Lookups.requireCluster(state).getBackups().hasSettings()
                ? new Hint("see how to back it up", "skep backup status")
                : new Hint("back it up to another disk or a server", "skep backup configure --help");
        return copy.command().isEmpty() ? List.of(backup, copy) : List.of(copy, backup);
    }

    /** Returns the step towards a second copy, as a command if there is one. */
    String fix(Service service, @Nullable VolumeRecord volume) {
        Hint hint = copy(service, volume);
        return hint.command().isEmpty() ? hint.text() : hint.command();
    }

    private Hint copy(Service service, @Nullable VolumeRecord volume) {
        String stack = service.getSpec().getAnnotations().getLabelsOrDefault(StackLabels.NAMESPACE, "");
        String text = "keep a copy on another node";
        if (nodes.size() < 2) {
            return new Hint("add a second node that runs Skep, to keep a copy there", "");
        } else if (volume == null
                && (TaskStates.isGlobal(service)
                        || service.getSpec().getReplicated().getReplicas() > 1)) {
            return new Hint(
                    "give the data one writer, or list its mount in the label " + SkepLabel.BACKUP_DISPOSABLE.key(),
                    "");
        } else if (ProtectedMounts.isProtected(state, stack)) {
            return new Hint("see why it is not copied", "skep app protect --dry-run " + ShellWords.quote(stack));
        } else if (!stack.isEmpty()) {
            return new Hint(text, "skep app protect " + ShellWords.quote(stack));
        } else if (volume != null && volume.getHostPath().isEmpty() && hasDrbdPair(volume.getNodeId())) {
            return new Hint(text, "skep volume replicate " + volume.getName());
        }
        return volume == null
                ? new Hint("deploy it as a stack, and protect that", "")
                : new Hint(text, "skep volume replicate " + volume.getName() + " --method periodic");
    }

    private boolean hasDrbdPair(String ownerId) {
        List<String> able = nodes.stream()
                .filter(node -> Replicas.unsupported(node) == null && SyncSupport.problem(node) == null)
                .map(Node::getId)
                .toList();
        return able.size() > 1 && able.contains(ownerId);
    }

    String forQuorum() {
        if (state.nodes().values().stream()
                        .filter(node -> node.getRole() == NodeRole.MANAGER)
                        .count()
                >= 3) {
            return "bring back the managers that are down";
        }
        return nodes.size() == 2 ? "run three managers; the third may be a witness" : "run three managers";
    }
}
