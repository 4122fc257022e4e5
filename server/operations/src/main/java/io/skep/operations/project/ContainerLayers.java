package io.skep.operations.project;

import io.skep.common.volume.OldData;
import io.skep.engine.Engine;
import io.skep.engine.container.Container;
import io.skep.engine.copy.PartialTree;
import io.skep.engine.record.CreateVolume;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import io.skep.task.data.path.PathSwap;
import io.skep.wire.ProjectJournal;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;

/** Gives stopped containers their own files from a backup. After a crash, the same call continues. */
record ContainerLayers(Engine engine) {
    void install(ProjectJournal journal) throws IOException, InterruptedException {
        for (ProjectJournal.Staged staged : journal.getStagedList()) {
            Container container =
                    engine.containers().find(record -> record.getId().equals(staged.getContainerId()));
            String upper =
                    container == null ? null : container.layerDirectories().get("UpperDir");
            if (container == null || upper == null) {
                continue;
            }
            Path tree = Path.of(staged.getTree());
            if (Files.exists(tree)) {
                setAside(Path.of(upper), OldData.volumeName(container.record().getName(), journal.getSuffix()));
                PathSwap.rename(tree, PathSwap.installing(tree));
            }
            if (Files.exists(PathSwap.installing(tree))) {
                copyInto(container, PathSwap.installing(tree));
                PathSwap.rename(PathSwap.installing(tree), tree.resolveSibling("installed"));
            }
        }
    }

    static void copyInto(Container container, Path files) throws IOException, InterruptedException {
        copy(files, Path.of(Objects.requireNonNull(container.layerDirectories().get("UpperDir"))));
    }

    /** containerd's directory may be on another disk. */
    private static void copy(Path from, Path to) throws IOException, InterruptedException {
        HostProgram.run(
                List.of("cp", "--archive", "--reflink=auto", "--remove-destination", from + "/.", to.toString()),
                _ -> {});
        DiskSync.fileSystem(to);
    }

    /** Keeps the present files in a volume, as old data, unless they are only the empty places of mounts. */
    private void setAside(Path upper, String volume) throws IOException, InterruptedException {
        boolean[] hasContent = {false};
        PartialTree.of(upper, List.of())
                .walk((_, status) -> !(hasContent[0] |= status.isRegularFile() && status.sizeBytes() > 0));
        if (hasContent[0]) {
            copy(
                    upper,
                    Path.of(engine.volumes()
                            .create(CreateVolume.newBuilder().setName(volume).build())
                            .getMountpoint()));
        }
        for (Path entry : PathSwap.entries(upper, _ -> true)) {
            AtomicFiles.deleteTree(entry);
        }
    }
}
