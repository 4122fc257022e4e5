package io.skep.daemon;

import io.skep.common.NodeCondition;
import io.skep.engine.Engine;
import io.skep.linux.OverlayProbe;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks once that the directory of Skep's own containerd can hold overlays, which containerd assumes. Confined to one
 * thread at a time.
 */
final class OverlayMountCheck {
    private static final Logger LOG = LoggerFactory.getLogger(OverlayMountCheck.class);

    private final Engine engine;
    private boolean done;
    private Optional<NodeCondition> problem = Optional.empty();

    OverlayMountCheck(Engine engine) {
        this.engine = engine;
        this.done = !engine.settings().containerd().isEmpty();
    }

    Optional<NodeCondition> check() {
        String snapshotter = done ? "" : engine.description().snapshotter();
        if (!snapshotter.isEmpty()) {
            done = true;
            Path directory = engine.settings().dataRoot().resolve("containerd");
            if (snapshotter.equals("overlayfs") && fails(directory)) {
                // A type that managers of every release keep tasks away from.
                problem = Optional.of(new NodeCondition(
                        NodeCondition.Type.DISK_UNWRITABLE,
                        directory.toString(),
                        OverlayProbe.problem(directory),
                        "on this node, " + OverlayProbe.FIX + ", move the data there, and restart skepd"));
            }
        }
        return problem;
    }

    private static boolean fails(Path directory) {
        try {
            return !OverlayProbe.works(directory.resolve(".overlay-probe"));
        } catch (IOException e) {
            LOG.warn("failed to test an overlay mount in {}: {}", directory, e.getMessage());
            return false;
        }
    }
}
