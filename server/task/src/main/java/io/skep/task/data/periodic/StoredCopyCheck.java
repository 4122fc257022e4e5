package io.skep.task.data.periodic;

import io.skep.apitypes.backup.SurvivorStatus.KeptCopy;
import io.skep.common.Times;
import io.skep.engine.volume.StorageProbe;
import io.skep.task.data.path.ClaimedPaths;
import io.skep.task.data.path.PathSwap;
import io.skep.wire.StandbyRecord;
import io.skep.wire.VolumeClaim;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Checks between two passes that this node could still install its copies. It reads nothing in their trees. */
public final class StoredCopyCheck {
    private static final StorageProbe.ByPath<Boolean> LOOKUPS = new StorageProbe.ByPath<>();

    private final Path copies;
    private final ClaimedPaths paths;

    StoredCopyCheck(Path copies, ClaimedPaths paths) {
        this.copies = copies;
        this.paths = paths;
    }

    /** Lists the parts of the copies that have not been installed. */
    public List<KeptCopy> list() throws IOException {
        List<KeptCopy> parts = new ArrayList<>();
        for (Path directory : PathSwap.entries(copies, _ -> true)) {
            String id = String.valueOf(directory.getFileName());
            StandbyRecord record = new StoredCopy(copies, id).record();
            if (record.getInstallSuffix().isEmpty()) {
                record.getRootsMap()
                        .forEach((source, root) -> parts.add(new KeptCopy(
                                id,
                                source,
                                root.getDirectory(),
                                record.hasAsOf() ? Times.of(record.getAsOf()) : null)));
            }
        }
        return parts;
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
