package io.skep.control.data.volume;

import io.skep.common.volume.MountLabels;
import io.skep.control.model.CommandException;
import io.skep.store.ClusterState;
import io.skep.wire.BackupRule;
import io.skep.wire.Cluster;
import io.skep.wire.ClusterBackups;
import java.util.List;

/** Keeps and finds the owner's decisions about what the backups include. */
public final class BackupRules {
    /** These bound the cluster's object. */
    public static final int RULES_MAX = 500;

    private static final int SOURCE_CHARS_MAX = 1024;

    private BackupRules() {}

    /**
     * Returns those that apply on a node. A rule about the data of a volume record has no node, because that data
     * moves.
     */
    public static List<BackupRule> of(ClusterState state, String nodeId) {
        Cluster cluster = state.cluster();
        return cluster == null
                ? List.of()
                : cluster.getBackups().getRulesList().stream()
                        .filter(rule ->
                                rule.getNodeId().isEmpty() || rule.getNodeId().equals(nodeId))
                        .toList();
    }

    public static void set(ClusterState state, ClusterBackups.Builder backups, BackupRule rule) {
        String source = rule.getSource();
        String path = source.startsWith("/") ? source : "/" + source;
        if (source.length() > SOURCE_CHARS_MAX
                || path.equals("/")
                || !path.equals(MountLabels.normalized(path))
                || source.indexOf(0) >= 0) {
            throw new CommandException(
                    CommandException.Code.INVALID_ARGUMENT,
                    "invalid path \"" + source + "\": expected an absolute host path, VOLUME or VOLUME/PATH");
        }
        List<BackupRule> others = backups.getRulesList().stream()
                .filter(each ->
                        !(each.getSource().equals(source) && each.getNodeId().equals(rule.getNodeId())))
                .filter(each -> each.getNodeId().isEmpty() || state.nodes().get(each.getNodeId()) != null)
                .toList();
        if (others.size() >= RULES_MAX) {
            throw new CommandException(
                    CommandException.Code.RESOURCE_EXHAUSTED,
                    "a cluster has at most " + RULES_MAX
                            + " rules for backups; remove one with \"skep backup include --reset\"");
        }
        backups.clearRules().addAllRules(others);
        if (rule.getChoice() != BackupRule.Choice.DEFAULT) {
            backups.addRules(rule);
        }
    }

    /** Gives a node that gets an app the rules of its former one, unless it has its own for a path. */
    public static void copy(ClusterBackups.Builder backups, String fromId, String toId) {
        for (BackupRule rule : backups.build().getRulesList()) {
            if (rule.getNodeId().equals(fromId)
                    && backups.getRulesList().stream()
                            .noneMatch(own -> own.getNodeId().equals(toId)
                                    && own.getSource().equals(rule.getSource()))) {
                backups.addRules(rule.toBuilder().setNodeId(toId));
            }
        }
    }
}
