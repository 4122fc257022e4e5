package io.skep.control.access;

import io.skep.common.label.SkepLabel;
import io.skep.common.volume.MountLabels;
import io.skep.store.ClusterState;
import io.skep.wire.Annotations;
import io.skep.wire.Driver;
import io.skep.wire.Mount;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Restricts an operator's service to its stack's volumes and to explicitly granted mounts. */
final class MountPolicy {
    private static final Pattern NAME = Pattern.compile("[a-zA-Z0-9][a-zA-Z0-9_.-]*");

    /** The templates whose values an operator cannot choose freely, unlike label values. */
    private static final Pattern TEMPLATE = Pattern.compile(
            "\\{\\{-?\\s*\\.(Service\\.(?:Name|ID)|Task\\.(?:Name|ID|Slot)|Node\\.(?:ID|Hostname))\\s*-?}}");

    /** Marks a template value that is known only at run time. */
    static final String VARIABLE = "\0";

    private static final Pattern NFS_DEVICE = Pattern.compile("(\\[[^]]+]|[^:/,]*):(/[^,]*)");
    private static final Pattern CIFS_DEVICE = Pattern.compile("//([^/,\\\\]+)(/[^,\\\\]*)");

    /** Mount options that turn the device into a local path, or name another server or share. */
    private static final Set<String> REDIRECTING_OPTIONS = Set.of(
            "bind",
            "rbind",
            "remount",
            "move",
            "source",
            "unc",
            "path",
            "target",
            "prefixpath",
            "mountaddr",
            "mounthost");

    private final ClusterState state;
    private final CallerPermissions rights;

    MountPolicy(ClusterState state, CallerPermissions rights) {
        this.state = state;
        this.rights = rights;
    }

    static boolean isLiteralPath(String path) {
        return !path.contains("..") && !path.contains("{{");
    }

    /** Returns why a mount is denied, or null. */
    @Nullable
    String denial(Mount mount, Annotations service) {
        String source = mount.getSource();
        if (mount.getBindOptions().getPropagation() != Mount.BindOptions.Propagation.RPRIVATE) {
            return "it mounts " + source + " with a bind propagation other than rprivate, which cannot be granted";
        }
        return switch (mount.getType()) {
            case TMPFS -> null;
            case VOLUME -> volume(mount, service);
            case BIND -> bind(source);
            default -> "it mounts " + source + " with a type other than volume, bind or tmpfs, which cannot be granted";
        };
    }

    /** Returns why the labels that refer to host paths are denied, or null. A task's node would reveal a path. */
    @Nullable
    String denial(Annotations service) {
        return MountLabels.entries(service.getLabelsMap(), SkepLabel.BINDS_NEAR.key()).stream()
                .filter(path -> bind(path) != null)
                .map(path -> "its label " + SkepLabel.BINDS_NEAR.key() + " names the host path " + path
                        + Grants.hint("mount", path))
                .findFirst()
                .orElse(null);
    }

    private @Nullable String bind(String source) {
        if (!isLiteralPath(source)) {
            return "it bind-mounts " + source
                    + ", a path with .. or a template, which cannot be granted; use a literal path";
        }
        return rights.allows("mount", source)
                ? null
                : "it bind-mounts the host path " + source + " (use a volume instead)" + Grants.hint("mount", source);
    }

    private @Nullable String volume(Mount mount, Annotations service) {
        String source = mount.getSource();
        String byDriver = driver(source, mount.getVolumeOptions().getDriverConfig());
        if (byDriver != null) {
            return byDriver;
        }
        // Shipped files run only on Skep nodes, which confine a subpath to its volume.
        if (!mount.getVolumeOptions().getSubpath().isEmpty()
                && !mount.getVolumeOptions().containsLabels(SkepLabel.FILES.key())) {
            return "it mounts a subpath of volume " + source + ", which cannot be granted; mount the whole volume";
        }
        if (source.isEmpty()
                && !mount.getVolumeOptions().containsLabels(SkepLabel.FILES.key())
                && MountLabels.keepsVolumes(service.getLabelsMap())) {
            // Nodes get it under a name with this prefix, which may be that of an earlier service's volume.
            source = service.getName() + ".anonymous";
            if (source.startsWith(StackNames.of(service) + "_")
                    && StackNames.foreignOwner(state, rights, source) == null) {
                return null;
            }
        }
        return source.isEmpty() || rights.allows("volume", source) || isOfStack(source, service)
                ? null
                : "volume " + source + " does not belong to the service's stack (name it STACK_NAME)"
                        + Grants.hint("volume", source);
    }

    /** Returns a volume's name, with {@link #VARIABLE} for the values that are not known yet. */
    static String expanded(String source, Annotations service) {
        return TEMPLATE.matcher(source)
                .replaceAll(template -> Matcher.quoteReplacement(
                        switch (template.group(1)) {
                            case "Service.Name" -> service.getName();
                            case "Task.Name" -> service.getName() + "." + VARIABLE;
                            default -> VARIABLE;
                        }));
    }

    /** Returns whether every name that the source can expand to belongs to the service's stack. */
    private boolean isOfStack(String source, Annotations service) {
        String name = expanded(source, service);
        String stack = StackNames.of(service);
        int variable = name.indexOf(VARIABLE);
        return !source.contains(VARIABLE)
                && NAME.matcher(name.replace(VARIABLE, "0")).matches()
                && StackNames.isOperatorOf(rights, stack)
                && name.startsWith(stack + "_")
                && (variable < 0
                        ? StackNames.foreignOwner(state, rights, name) == null
                        : !StackNames.prefixMayBeForeign(state, rights, name.substring(0, variable)));
    }

    private @Nullable String driver(String volume, Driver driver) {
        String name = driver.getName();
        if (!name.isEmpty() && !name.equals("local")) {
            return rights.allows("volume-driver", name)
                    ? null
                    : "volume " + volume + " uses the driver " + name + Grants.hint("volume-driver", name);
        }
        if (driver.getOptionsCount() == 0) {
            return null;
        }
        String share = share(driver.getOptionsMap());
        if (share == null) {
            return "volume " + volume + " sets driver options, which can mount any host directory; remove them;"
                    + " only an NFS or CIFS share can be granted, with --allow share:SERVER:/PATH";
        }
        return rights.allowsMatching("share", share)
                ? null
                : "volume " + volume + " mounts the share " + share + Grants.hint("share", share);
    }

    /** Returns {@code SERVER:/PATH} of the local driver's options, or null unless they name exactly one share. */
    private static @Nullable String share(Map<String, String> options) {
        String device = options.getOrDefault("device", "");
        String mountOptions = options.getOrDefault("o", "");
        Pattern syntax = switch (options.getOrDefault("type", "")) {
            case "nfs", "nfs4" -> NFS_DEVICE;
            case "cifs", "smb3" -> CIFS_DEVICE;
            default -> null;
        };
        Matcher parts = syntax == null ? null : syntax.matcher(device);
        if (parts == null
                || !parts.matches()
                || !isLiteralPath(device)
                || mountOptions.contains("{{")
                || !Set.of("type", "device", "o").containsAll(options.keySet())) {
            return null;
        }
        List<String> addresses = new ArrayList<>();
        for (String option : mountOptions.split(",", -1)) {
            String[] pair = option.split("=", 2);
            String key = pair[0].strip().toLowerCase(Locale.ROOT);
            // CIFS lets sep= choose another separator, which would hide options from this loop.
            if (REDIRECTING_OPTIONS.contains(key) || key.equals("sep")) {
                return null;
            }
            if (key.equals("addr") || key.equals("ip")) {
                addresses.add(pair.length == 2 ? pair[1] : "");
            }
        }
        // The kernel connects to the address in the options, whatever host the device names.
        String server = addresses.isEmpty() ? parts.group(1) : addresses.getFirst();
        return addresses.size() > 1 || server.isEmpty() || server.contains("/") ? null : server + ":" + parts.group(2);
    }
}
