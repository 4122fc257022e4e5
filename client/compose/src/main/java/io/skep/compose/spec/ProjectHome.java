package io.skep.compose.spec;

import io.skep.apitypes.volume.UsedData;
import io.skep.common.label.SkepLabel;
import io.skep.common.volume.MountLabels;
import java.util.Comparator;
import java.util.List;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The directory on a node in which a stack's relative paths are used in place. */
public record ProjectHome(String nodeId, String directory) {
    /** Returns the home that a stack has, or had before its removal; or null. */
    public static @Nullable ProjectHome of(DeployedStack stack) {
        List<UsedData.Mount> used = stack.earlier().mounts().stream()
                .filter(mount ->
                        !mount.projectDirectory().isEmpty() && !mount.nodeId().isEmpty())
                .sorted(Comparator.comparing(mount -> !mount.inUse()))
                .toList();
        List<ProjectHome> labelled = new TreeMap<>(stack.specs())
                .values().stream()
                        .map(spec -> new ProjectHome(
                                spec.text("Labels", SkepLabel.PROJECT_NODE.key()),
                                spec.text("Labels", SkepLabel.PROJECT_DIRECTORY.key())))
                        .filter(home -> !home.directory().isEmpty())
                        // An orphan, or the service of a profile, may not have followed a moved project.
                        .sorted(Comparator.comparing(home -> used.isEmpty()
                                || !used.getFirst().projectDirectory().equals(home.directory())))
                        .toList();
        if (labelled.isEmpty()) {
            return used.isEmpty()
                    ? null
                    : new ProjectHome(used.getFirst().nodeId(), used.getFirst().projectDirectory());
        }
        // Moves or restores may have taken all of its paths to another node.
        List<String> owners = used.stream()
                .filter(UsedData.Mount::pinned)
                .map(UsedData.Mount::nodeId)
                .distinct()
                .toList();
        return owners.size() == 1
                ? new ProjectHome(owners.getFirst(), labelled.getFirst().directory())
                : labelled.getFirst();
    }

    /** Returns the host path of a mount's source. */
    public String resolve(String source) {
        return MountLabels.normalized(source.startsWith("/") ? source : directory + "/" + source);
    }
}
