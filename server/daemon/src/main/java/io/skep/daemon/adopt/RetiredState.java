package io.skep.daemon.adopt;

import static io.skep.apitypes.finding.AdoptionFindings.note;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.certs.PrivateFiles;
import io.skep.engine.file.HostMounts;
import io.skep.linux.DiskSync;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import java.util.function.Consumer;

/**
 * The directory that receives a stopped daemon's state when Docker takes over, so that neither skepd nor a later
 * adoption starts its containers again. Images and local backups stay in place.
 */
record RetiredState(Path dataRoot, String name) {
    Path directory() {
        return dataRoot.resolve(name);
    }

    void takeClusterAndContainers() throws IOException {
        for (String entry : List.of("swarm", "access", "engine/containers", "engine/networks", "engine/logs")) {
            take(entry);
        }
    }

    /** Takes what is left of the volumes, and reports those with data. */
    void takeVolumes(FindingCode code, Consumer<Finding> report) throws IOException {
        Path volumes = dataRoot.resolve("engine/volumes");
        if (!Files.isDirectory(volumes)) {
            return;
        }
        List<String> withData = new ArrayList<>();
        try (DirectoryStream<Path> homes = Files.newDirectoryStream(volumes)) {
            for (Path home : homes) {
                if (DataMove.hasEntries(home.resolve("_data"))) {
                    withData.add(String.valueOf(home.getFileName()));
                }
            }
        }
        // Docker may have been given the path of a mount in there.
        Path real = volumes.toRealPath();
        boolean stays = Files.isSymbolicLink(volumes)
                || !DataMove.canRename(volumes, dataRoot)
                || HostMounts.all().stream().anyMatch(mount -> mount.target().startsWith(real));
        if (!stays) {
            take("engine/volumes");
        }
        if (!withData.isEmpty()) {
            report.accept(note(
                    code,
                    "Skep's remaining volumes are in "
                            + (stays ? volumes : directory().resolve("volumes")) + ": "
                            + String.join(", ", new TreeSet<>(withData))));
        }
    }

    private void take(String entry) throws IOException {
        Path source = dataRoot.resolve(entry);
        if (!Files.exists(source)) {
            return;
        }
        Path into = DataMove.canRename(source, dataRoot) ? directory() : source.resolveSibling(name);
        PrivateFiles.createDirectory(into);
        DiskSync.directory(DataMove.parent(into));
        Path target = into.resolve(source.getFileName());
        // An engine that has run since an earlier attempt has created it again.
        for (int count = 2; Files.exists(target); count++) {
            target = into.resolve(source.getFileName() + "-" + count);
        }
        DataMove.rename(source, target);
    }
}
