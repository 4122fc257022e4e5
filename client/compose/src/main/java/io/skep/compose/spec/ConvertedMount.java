package io.skep.compose.spec;

import io.skep.apitypes.volume.UsedData;
import io.skep.common.volume.MountLabels;
import io.skep.compose.file.ComposeNode;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** A bind of a directory that {@code skep app protect --convert} has replaced with a volume, or of a path in it. */
record ConvertedMount(UsedData.Converted directory, String subpath) {
    /** Returns null for any other bind. */
    static @Nullable ConvertedMount of(StackScope scope, ComposeNode bind) {
        String source = bind.get("source").text();
        for (UsedData.Converted directory : scope.deployed().earlier().converted()) {
            String base = directory.projectDirectory().isEmpty()
                    ? scope.project().files().absolute(".")
                    : directory.projectDirectory();
            String path = new ProjectHome("", base).resolve(source);
            if (MountLabels.isWithin(path, directory.hostPath())) {
                return new ConvertedMount(directory, RelativeSources.below(directory.hostPath(), path));
            }
        }
        return null;
    }

    /** Returns the mount that the leader would make of the bind, so that an unchanged file restarts nothing. */
    Map<String, Object> convert(StackScope scope, ComposeNode bind, SpecFields spec) {
        scope.diagnostics()
                .note(
                        bind.get("source"),
                        "the data of " + bind.get("source").text() + " lives in the volume " + directory.volume()
                                + " since its conversion, and the directory is no longer live");
        return spec.put("Type", "volume")
                .put("Source", directory.volume())
                .object(
                        "VolumeOptions",
                        new SpecFields()
                                .put("NoCopy", true)
                                .put("Labels", directory.labels())
                                .put("Subpath", subpath))
                .toMap();
    }
}
