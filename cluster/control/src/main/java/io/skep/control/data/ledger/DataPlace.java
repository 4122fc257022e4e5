package io.skep.control.data.ledger;

import io.skep.common.volume.MountLabels;
import io.skep.control.data.DataRecords;
import io.skep.control.data.mount.MountData;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.data.volume.DataMount;
import io.skep.wire.Mount;
import io.skep.wire.Service;
import java.util.Comparator;
import org.jspecify.annotations.Nullable;

/**
 * Where the files of a path in a container are.
 *
 * @param source the name of a local volume, or a normalized host path
 * @param subpath the relative path inside a volume; empty for all of it, and for a host path
 */
public record DataPlace(String source, String subpath) {
    static DataPlace of(String source, String subpath) {
        return DataRecords.isHostPath(source)
                ? new DataPlace(MountLabels.normalized(source + "/" + subpath), "")
                : new DataPlace(source, MountLabels.normalized(subpath).substring(1));
    }

    /** Returns the place of a normalized path in a slot's container, or null unless it is a local one that lasts. */
    static @Nullable DataPlace at(Service service, long slot, String path) {
        // These include the volumes of the image that a label keeps.
        for (DataMount mount : DataMount.of(service, slot)) {
            if (mount.target().equals(path)) {
                return of(mount.source(), mount.subpath());
            }
        }
        Mount mount = mountAround(service, path);
        if (mount == null) {
            return null;
        }
        String rest = path.substring(target(mount).length());
        if (MountData.of(mount) instanceof MountData.HostPath host) {
            return host.source().startsWith("/")
                    ? of(host.path(), mount.getVolumeOptions().getSubpath() + rest)
                    : null;
        }
        return NamedMount.of(service, Math.max(slot, 1)).stream()
                .filter(named -> named.mount().equals(mount) && !(named.isAnonymous() && named.isEphemeral()))
                .map(named -> of(named.name(), mount.getVolumeOptions().getSubpath() + rest))
                .findFirst()
                .orElse(null);
    }

    /** Returns the innermost mount that has a normalized path, or null. */
    static @Nullable Mount mountAround(Service service, String path) {
        return service.getSpec().getTask().getContainer().getMountsList().stream()
                .filter(mount -> (path + "/").startsWith(target(mount) + "/"))
                .max(Comparator.comparingInt(mount -> target(mount).length()))
                .orElse(null);
    }

    private static String target(Mount mount) {
        return MountLabels.normalized(mount.getTarget());
    }

    public boolean isHostPath() {
        return DataRecords.isHostPath(source);
    }

    /** Returns whether this is a volume, and all of it. */
    boolean isWholeVolume() {
        return !isHostPath() && subpath.isEmpty();
    }

    String title() {
        return (subpath.isEmpty() ? "" : subpath + " of ") + DataRecords.title(source);
    }
}
