package io.skep.control.model;

import com.google.protobuf.Descriptors.FieldDescriptor;
import io.skep.common.container.CdiNames;
import io.skep.common.label.SkepLabel;
import io.skep.common.network.ProxySyntax;
import io.skep.common.text.ByteSizes;
import io.skep.wire.HostOptions;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A service label that sets one field of {@link HostOptions}, and the syntax of its value. */
public enum HostOptionLabel {
    DEVICES(SkepLabel.DEVICES, HostOptions.DEVICES_FIELD_NUMBER),
    GPUS(SkepLabel.GPUS, HostOptions.GPUS_FIELD_NUMBER),
    PRIVILEGED(SkepLabel.PRIVILEGED, HostOptions.PRIVILEGED_FIELD_NUMBER),
    SHM_SIZE(SkepLabel.SHM_SIZE, HostOptions.SHM_SIZE_FIELD_NUMBER),
    SECURITY_OPT(SkepLabel.SECURITY_OPT, HostOptions.SECURITY_OPT_FIELD_NUMBER),
    GROUP_ADD(SkepLabel.GROUP_ADD, HostOptions.GROUP_ADD_FIELD_NUMBER),
    PID(SkepLabel.PID, HostOptions.PID_FIELD_NUMBER),
    IPC(SkepLabel.IPC, HostOptions.IPC_FIELD_NUMBER),
    PORTS(SkepLabel.PORTS, HostOptions.BOUND_PORTS_FIELD_NUMBER),
    NETWORK_MODE(SkepLabel.NETWORK_MODE, HostOptions.NETWORK_SERVICE_FIELD_NUMBER),
    ADDRESSES(SkepLabel.ADDRESSES, HostOptions.FIXED_ADDRESSES_FIELD_NUMBER),
    TLS_NAMES(SkepLabel.TLS_NAMES, HostOptions.TLS_NAMES_FIELD_NUMBER),
    TLS_SIGNAL(SkepLabel.TLS_SIGNAL, HostOptions.TLS_SIGNAL_FIELD_NUMBER),
    TLS_TRUST(SkepLabel.TLS_TRUST, HostOptions.TLS_TRUST_FIELD_NUMBER);

    /** The GPU count that stands for all of a node's GPUs. */
    public static final int ALL_GPUS = -1;

    private static final int ENTRIES_MAX = 64;
    private static final int PORTS_MAX = 1024;
    private static final int ENTRY_LENGTH_MAX = 512;

    /** Names from udev contain colons, so a colon is a separator only before a slash or the permissions. */
    private static final Pattern DEVICE = Pattern.compile("(/.*?)(?::(/.*?))?(?::([rwm]{1,3}))?");

    private static final Pattern GROUP = Pattern.compile("[0-9]{1,9}|[A-Za-z_][\\w.@$-]*");
    private static final Pattern PROFILE = Pattern.compile("[\\w./-]+");
    private static final Pattern GPU_COUNT = Pattern.compile("-1|[0-9]{1,4}");

    private final SkepLabel label;
    private final int fieldNumber;

    HostOptionLabel(SkepLabel label, int fieldNumber) {
        this.label = label;
        this.fieldNumber = fieldNumber;
    }

    /** Returns the option that a label sets, or null. */
    public static @Nullable HostOptionLabel of(SkepLabel label) {
        return Stream.of(values())
                .filter(option -> option.label == label)
                .findAny()
                .orElse(null);
    }

    public String key() {
        return label.key();
    }

    /** Returns the kind of {@code --allow} that an operator needs for the option, or an empty string. */
    public String grant() {
        return label.access().grant();
    }

    public boolean isSetIn(HostOptions options) {
        FieldDescriptor field = HostOptions.getDescriptor().findFieldByNumber(fieldNumber);
        return (this == NETWORK_MODE && options.getNoNetwork())
                || (field.isRepeated() ? options.getRepeatedFieldCount(field) > 0 : options.hasField(field));
    }

    /**
     * Returns options with only this label's field. An empty value, as from an unset variable, sets nothing.
     *
     * @throws IllegalArgumentException with the expected syntax
     */
    public HostOptions parse(String text) {
        String value = text.strip();
        String word = value.toLowerCase(Locale.ROOT);
        HostOptions.Builder options = HostOptions.newBuilder();
        if (value.isEmpty()) {
            return options.build();
        }
        switch (this) {
            case DEVICES -> options.addAllDevices(devices(value));
            case GPUS -> {
                require(word.equals("all") || GPU_COUNT.matcher(word).matches(), "expected all or a number of GPUs");
                options.setGpus(word.equals("all") ? ALL_GPUS : Integer.parseInt(word));
            }
            case PRIVILEGED -> {
                require(word.equals("true") || word.equals("false"), "expected true or false");
                options.setPrivileged(word.equals("true"));
            }
            case SHM_SIZE -> options.setShmSize(size(value));
            case SECURITY_OPT -> entries(value).forEach(entry -> options.addSecurityOpt(securityOption(entry)));
            case GROUP_ADD -> {
                for (String group : entries(value)) {
                    require(GROUP.matcher(group).matches(), "expected group names or IDs, separated by commas");
                    options.addGroupAdd(group);
                }
            }
            case PID -> {
                require(word.equals("host"), "expected host; a task cannot join another container's PID namespace");
                options.setPid(word);
            }
            case IPC -> {
                require(
                        Set.of("host", "private", "shareable", "none").contains(word),
                        "expected host, private, shareable or none; a task cannot join another container's IPC"
                                + " namespace");
                options.setIpc(word);
            }
            case PORTS ->
                entries(value, PORTS_MAX).forEach(entry -> options.addBoundPorts(NetworkOptionSyntax.port(entry)));
            case NETWORK_MODE -> options.mergeFrom(NetworkOptionSyntax.networkMode(value));
            case ADDRESSES ->
                entries(value).forEach(entry -> options.addFixedAddresses(NetworkOptionSyntax.fixedAddress(entry)));
            case TLS_NAMES -> {
                for (String name : entries(word.replaceAll("\\s", ","))) {
                    require(
                            ProxySyntax.isHost(name.startsWith("*.") ? name.substring(2) : name),
                            ProxySyntax.HOST_EXPECTED);
                    options.addTlsNames(name);
                }
            }
            case TLS_SIGNAL -> {
                require(word.matches("(sig)?(hup|usr1|usr2)"), "expected HUP, USR1 or USR2");
                options.setTlsSignal(word.replace("sig", "").toUpperCase(Locale.ROOT));
            }
            case TLS_TRUST -> {
                require(word.equals("true") || word.equals("false"), "expected true or false");
                options.setTlsTrust(word.equals("true"));
            }
        }
        return options.build();
    }

    private static List<String> entries(String value) {
        return entries(value, ENTRIES_MAX);
    }

    private static List<String> entries(String value, int countMax) {
        List<String> entries = new ArrayList<>();
        for (String part : value.split(",", -1)) {
            String entry = part.strip();
            require(entry.length() <= ENTRY_LENGTH_MAX, "an entry exceeds " + ENTRY_LENGTH_MAX + " characters");
            if (!entry.isEmpty() && !entries.contains(entry)) {
                entries.add(entry);
            }
            require(entries.size() <= countMax, "the list exceeds " + countMax + " entries");
        }
        return entries;
    }

    private static long size(String value) {
        try {
            return ByteSizes.parse(value);
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException("expected a size such as 256m or 1g", e);
        }
    }

    private static List<HostOptions.Device> devices(String value) {
        List<HostOptions.Device> devices = new ArrayList<>();
        Set<String> targets = new HashSet<>();
        for (String entry : entries(value)) {
            HostOptions.Device device = device(entry);
            String target = device.getPathInContainer();
            require(target.isEmpty() || targets.add(target), "two devices have the container path " + target);
            devices.add(device);
        }
        return devices;
    }

    private static HostOptions.Device device(String entry) {
        if (CdiNames.isValid(entry)) {
            return HostOptions.Device.newBuilder().setName(entry).build();
        }
        Matcher parts = DEVICE.matcher(entry);
        require(
                parts.matches(),
                "expected /dev/PATH[:CONTAINER_PATH][:PERMISSIONS] or a CDI name such as vendor.com/class=name,"
                        + " separated by commas");
        String host = path(parts.group(1));
        require((host + "/").startsWith("/dev/"), host + " is not under /dev; use a bind mount for other files");
        String target = parts.group(2) == null ? host : path(parts.group(2));
        // A colon that is left is part of a udev name, or starts a mistyped suffix such as ":ro".
        for (String path : List.of(host, target)) {
            require(
                    !path.matches(".*:[a-z]*") && !path.matches("[^:]*/[a-zA-Z]+[0-9]*:[a-z]+/.*"),
                    "expected an absolute container path, and permissions that combine r, w and m, in " + entry);
        }
        return HostOptions.Device.newBuilder()
                .setName(host)
                .setPathInContainer(target)
                .setPermissions(parts.group(3) == null ? "rwm" : parts.group(3))
                .build();
    }

    /** Returns a path in the canonical form that node reports and grants use. */
    private static String path(String text) {
        List<String> names = new ArrayList<>();
        for (String name : text.split("/", -1)) {
            require(
                    !name.equals("..")
                            && !name.contains("{{")
                            && name.chars().noneMatch(c -> c == '*' || Character.isISOControl(c)),
                    "expected a literal path without .., wildcards or templates");
            if (!name.isEmpty() && !name.equals(".")) {
                names.add(name);
            }
        }
        require(!names.isEmpty(), "expected the path of a device, not /");
        return "/" + String.join("/", names);
    }

    private static String securityOption(String entry) {
        String[] parts = entry.split("[=:]", 2);
        String name = parts[0].toLowerCase(Locale.ROOT);
        String value = parts.length > 1 ? parts[1] : name.equals("no-new-privileges") ? "true" : "";
        boolean valid = switch (name) {
            case "no-new-privileges" -> value.equals("true") || value.equals("false");
            case "seccomp" -> value.equals("unconfined") || value.equals("builtin");
            case "apparmor" -> PROFILE.matcher(value).matches();
            case "label" -> value.equals("disable");
            case "systempaths" -> value.equals("unconfined");
            default -> false;
        };
        require(
                valid,
                "expected no-new-privileges[=false], seccomp=unconfined, seccomp=builtin, apparmor=PROFILE,"
                        + " label=disable or systempaths=unconfined, separated by commas");
        return name + "=" + value;
    }

    private static void require(boolean valid, String expected) {
        if (!valid) {
            throw new IllegalArgumentException(expected);
        }
    }
}
