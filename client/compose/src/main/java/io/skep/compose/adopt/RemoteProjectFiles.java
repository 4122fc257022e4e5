package io.skep.compose.adopt;

import io.skep.common.volume.MountLabels;
import io.skep.compose.file.ProjectFiles;
import org.jspecify.annotations.Nullable;

/** The files of a project in a directory of a Linux host, which need not be this computer. */
abstract class RemoteProjectFiles implements ProjectFiles {
    private final String directory;

    RemoteProjectFiles(String directory) {
        this.directory = MountLabels.normalized(directory);
    }

    @Override
    public final @Nullable String inProject(String path) {
        return !directory.equals("/") && MountLabels.isWithin(absolute(path), directory)
                ? MountLabels.relative(directory, absolute(path))
                : null;
    }

    @Override
    public final String describe(String path) {
        return absolute(path);
    }

    @Override
    public final String absolute(String path) {
        return MountLabels.normalized(path.startsWith("/") ? path : directory + "/" + path);
    }

    @Override
    public final String directoryOf(String path) {
        return MountLabels.relative(directory, absolute(path + "/.."));
    }
}
