package io.skep.operations.inventory;

import io.skep.engine.record.MountPoint;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * A volume or host path that an app has.
 *
 * @param source a volume's name, or a host path as its mounts spell it
 * @param real where its files are
 * @param uses none if only a label, a rule or an earlier backup gives it to the app
 */
public record AppPlace(String source, Path real, List<Use> uses) {
    /** The system's own trees, and the files that containers mount to match their host. */
    private static final Pattern OF_SYSTEM = Pattern.compile(
            "/|.*\\.(sock|socket)|/(etc|tmp|var|var/lib|var/log|usr(/local)?)"
                    + "|/var/lib/docker(/(volumes|containers))?|/var/log/[^/]+\\.log|/var/log/(syslog|messages)"
                    + "|/(s?bin|boot|dev|lib(32|64)?|proc|sys|run(?!/(media|mnt)/)|usr(?!/local/)|tmp/\\.X11-unix"
                    + "|var/(run|lock|log/journal|lib/(containerd|dbus|docker/(containers|overlay2)))"
                    + "|etc/(localtime|timezone|machine-id|passwd|group|shadow|hosts|hostname|os-release|resolv.conf|ssl/certs))(/.*)?");

    /** A container's mount. */
    public record Use(DataUser user, MountPoint mount) {
        String title() {
            return mount.getDestination() + " of " + user.service();
        }
    }

    public static boolean isOfSystem(String path) {
        return OF_SYSTEM.matcher(path).matches();
    }

    public boolean isVolume() {
        return !source.startsWith("/");
    }

    /** Data that no container mounts now counts as written. */
    boolean isWritten() {
        return uses.isEmpty() || uses.stream().anyMatch(use -> use.mount().getWritable());
    }

    boolean isInUse() {
        return uses.stream().anyMatch(use -> use.user().isRunning());
    }

    public List<DataUser> writers() {
        return uses.stream()
                .filter(use -> use.mount().getWritable())
                .map(Use::user)
                .distinct()
                .toList();
    }

    /** The writers decide. If they disagree, the mode that protects more applies. */
    String mode() {
        return (writers().isEmpty() ? uses.stream().map(Use::user) : writers().stream())
                .map(DataUser::mode)
                .max(Comparator.comparingInt(DataUser.MODES::indexOf))
                .orElse("pause");
    }

    String title() {
        return (isVolume() ? "volume " : "")
                + source
                + (uses.isEmpty() ? "" : " (" + uses.getFirst().title() + ")");
    }

    AppPlace withUses(List<Use> more) {
        return new AppPlace(
                source, real, Stream.concat(uses.stream(), more.stream()).toList());
    }
}
