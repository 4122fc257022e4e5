package io.skep.task.data.periodic;

import io.skep.engine.volume.StorageProbe;
import io.skep.task.data.path.ClaimedPaths;
import io.skep.task.data.path.PathSwap;
import io.skep.wire.StandbyRecord;
import io.skep.wire.VolumeClaim;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Checks between two passes that this node could still install its copies. It reads nothing in their trees. */
public final class StoredCopyCheck {
    private static final StorageProbe.ByPath<Boolean> LOOKUPS = new StorageProbe.ByPath<>();

    private final Path copies;
    private final ClaimedPaths paths;

    StoredCopyCheck(Path copies, ClaimedPaths paths) {
        this.copies = copies;
        this.paths = paths;
    }

    /** Fails if the node has copies of a volume or a host path, and none is usable. One may await its deletion. */
    public void require(String source) throws IOException, InterruptedException {
        IOException problem = null;
        for (Path directory : PathSwap.entries(copies, _ -> true)) {
            StoredCopy stored = new StoredCopy(copies, String.valueOf(directory.getFileName()));
            StandbyRecord.Root root = stored.record().getRootsMap().get(source);
            if (root == null || !stored.record().getInstallSuffix().isEmpty()) {
                continue;
            }
            try {
                boolean exists = LOOKUPS.start(root.getDirectory(), () -> {
                            stored.requireMounted();
                            if (source.startsWith("/")) {
                                paths.requireUnused(VolumeClaim.newBuilder()
                                        .setHostPath(source)
                                        .build());
                            }
                            return Files.exists(Path.of(root.getDirectory()));
                        })
                        .get();
                if (exists) {
                    return;
                }
                problem = new IOException("its copy in " + root.getDirectory() + " is gone; check that disk");
            } catch (IOException e) {
                problem = e;
            }
        }
        if (problem != null) {
            throw problem;
        }
    }
}
