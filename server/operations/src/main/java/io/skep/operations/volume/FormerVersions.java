package io.skep.operations.volume;

import io.skep.apitypes.volume.FormerVersion;
import io.skep.apitypes.volume.LocalFileQuery;
import io.skep.certs.PrivateFiles;
import io.skep.common.EngineException;
import io.skep.common.volume.OldData;
import io.skep.engine.file.HostMounts;
import io.skep.engine.record.CreateVolume;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.LiveFiles;
import io.skep.engine.volume.Volumes;
import io.skep.linux.FileNames;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;

/** Moves what the restore of a path has replaced out of its volume, where the app would serve or load it. */
public final class FormerVersions {
    private final Volumes volumes;

    public FormerVersions(Volumes volumes) {
        this.volumes = volumes;
    }

    /**
     * Keeps a former version under its original path, in a new volume. A directory of a bind or a shared volume may be
     * large, so it stays on its file system if that has a place outside the volume.
     *
     * @param inside its present path in the volume, where it stays if it cannot be moved
     */
    public FormerVersion keep(String name, LiveFiles files, LocalFileQuery query, String inside)
            throws InterruptedException {
        Path path = FileNames.path(RequestedPaths.checked(query.path()));
        try {
            boolean beside = (query.shared() || !query.bind().isEmpty())
                    && files.describe(inside).isDirectory()
                    && !HostMounts.isMounted(files.root());
            return beside ? keepBeside(files, inside, path) : keepInVolume(name, files, inside, path);
        } catch (IOException | EngineException e) {
            return new FormerVersion("", "", inside, String.valueOf(e.getMessage()));
        }
    }

    private static FormerVersion keepBeside(LiveFiles files, String inside, Path path)
            throws IOException, InterruptedException {
        String first = files.root().getFileName() + OldData.replacedSuffix();
        Path directory = files.root()
                .resolveSibling(OldData.unused(
                        first, name -> Files.exists(files.root().resolveSibling(name), LinkOption.NOFOLLOW_LINKS)));
        PrivateFiles.createDirectory(directory);
        files.moveOut(inside, directory.resolve(path));
        return new FormerVersion("", directory.resolve(path).toString(), "", "");
    }

    private FormerVersion keepInVolume(String name, LiveFiles files, String inside, Path path)
            throws IOException, InterruptedException {
        Volume kept = volumes.create(CreateVolume.newBuilder()
                .setName(volumes.staging().keptName(name))
                .setDriver(Volumes.LOCAL)
                .build());
        Path target = Path.of(kept.getMountpoint()).resolve(path);
        try {
            files.moveOut(inside, target);
        } catch (IOException e) {
            if (Files.notExists(target, LinkOption.NOFOLLOW_LINKS)) {
                volumes.remove(kept.getName(), true);
                throw e;
            }
            return new FormerVersion(kept.getName(), "", inside, String.valueOf(e.getMessage()));
        }
        return new FormerVersion(kept.getName(), "", "", "");
    }
}
