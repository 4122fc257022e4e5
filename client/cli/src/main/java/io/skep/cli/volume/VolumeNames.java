package io.skep.cli.volume;

import io.skep.apitypes.volume.ClusterVolumeList;
import io.skep.apitypes.volume.VolumeDetails;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.cli.engine.JsonFields;
import io.skep.common.MountLabels;
import io.skep.common.label.SkepLabel;
import io.skep.http.ApiClient;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;

/** Resolves an argument that is a volume's name, or a host path that a service's label treats as a volume. */
public final class VolumeNames {
    private VolumeNames() {}

    /** Returns the name for the API. Of several services' records of one directory, it prefers one with a backup. */
    static String resolve(ApiClient api, String argument) throws IOException {
        if (!argument.startsWith("/")) {
            return VolumeCommand.checkedName(argument);
        }
        List<VolumeDetails> found = records(api, argument);
        if (found.stream().map(VolumeDetails::ownerId).distinct().count() > 1) {
            throw new IOException("host path " + argument
                    + " has different data on several nodes; use one of these names: "
                    + found.stream()
                            .map(volume -> JsonFields.printable(volume.name() + " (" + volume.ownerName() + ")"))
                            .collect(Collectors.joining(", ")));
        }
        return found.stream()
                .filter(volume -> volume.lastBackup() != null)
                .findFirst()
                .orElse(found.getFirst())
                .name();
    }

    /** Replaces each host path with the names of all its records. */
    public static List<String> expand(ApiClient api, List<String> arguments) throws IOException {
        List<String> names = new ArrayList<>();
        for (String argument : arguments) {
            if (argument.startsWith("/")) {
                records(api, argument).forEach(volume -> names.add(volume.name()));
            } else {
                names.add(argument);
            }
        }
        return names;
    }

    /** The records of removed services count only if there is no other. */
    private static List<VolumeDetails> records(ApiClient api, String path) throws IOException {
        List<VolumeDetails> found =
                api.call(VolumeRoutes.LIST.at().withQuery(new ClusterVolumeList.Query(true, false))).volumes().stream()
                        .filter(volume -> volume.hostPath().equals(MountLabels.normalized(path)))
                        .toList();
        if (found.isEmpty()) {
            throw new IOException("host path " + path
                    + " is not in \"skep volume ls\"; to back it up, copy and move it like a volume,"
                    + " deploy its service with the label " + SkepLabel.DATA_MOUNTS.key()
                    + "=TARGET, where TARGET is its path in the container");
        }
        List<VolumeDetails> used =
                found.stream().filter(volume -> !volume.services().isEmpty()).toList();
        return used.isEmpty() ? found : used;
    }
}
