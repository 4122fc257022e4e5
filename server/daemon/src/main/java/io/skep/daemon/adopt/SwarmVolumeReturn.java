package io.skep.daemon.adopt;

import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.certs.PrivateFiles;
import io.skep.common.json.JsonView;
import io.skep.linux.DiskSync;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.function.Consumer;

/** Gives Docker the current data of the volumes that the adoption of a swarm has copied. Neither engine may run. */
record SwarmVolumeReturn(DockerHostRecord docker, Path dataRoot) {
    /** @param suffix for the volumes that keep Docker's own data; a repeated call needs the same */
    void run(String suffix, Consumer<Finding> report) throws IOException, InterruptedException {
        for (JsonView volume : docker.volumes()) {
            Path target = Path.of(volume.text("Mountpoint"));
            String name = volume.text("Name");
            // An anonymous volume has ended with its task.
            if (!DockerDataCopy.isLocal(volume)
                    || volume.has("Options", "device")
                    || name.matches("[0-9a-f]{64}")
                    || Files.notExists(DataMove.parent(target))) {
                continue;
            }
            DataMove back = new DataMove(dataRoot.resolve("engine/volumes", name, "_data"), target);
            // Docker takes each directory beside its volumes for another one.
            Path former = DataMove.parent(target).resolveSibling(name + suffix).resolve("_data");
            back.settle();
            if (back.isPending() && Files.exists(target, LinkOption.NOFOLLOW_LINKS)) {
                PrivateFiles.createDirectory(DataMove.parent(former));
                DiskSync.directory(DataMove.parent(DataMove.parent(former)));
                DataMove.rename(target, former);
            }
            if (back.isPending()) {
                back.run();
            }
            report.accept(
                    Files.exists(former, LinkOption.NOFOLLOW_LINKS)
                            ? AdoptionFindings.note(
                                    FindingCode.ADOPTION_UNDO_DATA_KEPT,
                                    "volume " + name + " has its current data; that of the adoption is in volume "
                                            + name + suffix)
                            : AdoptionFindings.warning(
                                    FindingCode.ADOPTION_UNDO_DATA_KEPT,
                                    "Skep no longer had volume " + name
                                            + " on this host, so it has the data of the adoption"));
        }
    }
}
