package io.skep.config;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A dockerd option (20.10 to 29) that Skep does not have. Values that make no difference to Skep are accepted, so an
 * existing daemon.json keeps working. Any other value is rejected with an error that names the option, because a
 * silently ignored setting misleads.
 *
 * @param key its name in daemon.json, or null if dockerd has only the flag
 * @param flags its flags, or empty if dockerd has only the key
 * @param ignoredValues the accepted values, besides those that dockerd treats as unset: an empty string, array or
 *     object, false and 0
 * @param hint why it has no effect, or what to use instead
 */
record DockerdOnlyOption(@Nullable String key, List<String> flags, Pattern ignoredValues, String hint) {
    private static final Pattern NOTHING = Pattern.compile("(?!)");
    private static final Pattern ANYTHING = Pattern.compile("(?s).*");
    private static final Set<String> NOT_SET = Set.of("", "false", "0");

    /** Flags that take no value. */
    private static final Set<String> SWITCHES = Set.of(
            "--allow-direct-routing",
            "--cri-containerd",
            "--experimental",
            "--live-restore",
            "--rootless",
            "--selinux-enabled");

    private static final String CONTAINERS =
            "no daemon-wide default exists; set it on each container or service that needs it";
    /** The only key for which 0 does not mean unset: it means stop immediately. */
    static final String STOP_TIMEOUT = "default-stop-timeout";

    private static final String IMAGES = "Skep has no equivalent setting";
    private static final String CLUSTER_STORE = "removed from Docker; the swarm stores its own state";
    private static final String RAFT_TICKS = "Raft timing is not configurable; remove it";
    private static final String NAMESPACES = "Skep uses its own containerd namespace";

    static final List<DockerdOnlyOption> ALL = List.of(
            ignored("live-restore", "live-restore", ".*", "containers always keep running when skepd stops"),
            ignored("experimental", "experimental", ".*", "Skep has no experimental mode; all features are available"),
            ignored("feature", "features", ".*", "Skep has no feature flags"),
            new DockerdOnlyOption(
                    "storage-driver",
                    List.of("-s", "--storage-driver"),
                    Pattern.compile("overlay2?|overlayfs"),
                    "Skep always uses overlayfs; remove it"),
            ignored(
                    "storage-opt",
                    "storage-opts",
                    "overlay2?\\.override_kernel_check=.*",
                    "Skep has no storage driver options; remove it"),
            ignored(
                    "exec-opt",
                    "exec-opts",
                    "native\\.cgroupdriver=(systemd|cgroupfs)",
                    "the cgroup driver is detected automatically; remove it"),
            ignored("firewall-backend", "firewall-backend", ".*", "Skep always uses nftables, with its own table"),
            ignored(
                    "userland-proxy-path",
                    "userland-proxy-path",
                    ".*",
                    "ports are published with nftables rules, without a proxy binary"),
            ignored("containerd-namespace", "containerd-namespace", ".*", NAMESPACES),
            new DockerdOnlyOption(
                    "containerd-plugin-namespace", List.of("--containerd-plugins-namespace"), ANYTHING, NAMESPACES),
            new DockerdOnlyOption("containerd-plugins-namespace", List.of(), ANYTHING, NAMESPACES),
            rejected("cpu-rt-period", CONTAINERS),
            rejected("cpu-rt-runtime", CONTAINERS),
            ignored(
                    STOP_TIMEOUT,
                    STOP_TIMEOUT,
                    "10",
                    "the default is 10 seconds; use --stop-timeout for a container, --stop-grace-period for a service"),
            ignored("init-path", "init-path", ".*", "Skep uses docker-init, tini or catatonit, whichever is installed"),
            rejected("selinux-enabled", "Skep does not set SELinux labels"),
            rejected("userns-remap", "containers run in the host's user namespace"),
            rejected("nri-opts", CONTAINERS),
            rejected("cri-containerd", CONTAINERS),
            rejected(
                    "bridge-accept-fwmark",
                    "use published ports, or accept marked packets with your own firewall rules"),
            rejected("allow-direct-routing", "use published ports on the host's addresses"),
            ignored(
                    "network-control-plane-mtu",
                    "network-control-plane-mtu",
                    "1500",
                    "Skep uses the MTU of the interface between the nodes; set it there"),
            rejected("network-diagnostic-port", "Skep has no network diagnostic server; see metrics-addr"),
            rejected("allow-nondistributable-artifacts", IMAGES),
            rejected(
                    "api-cors-header",
                    "removed from Docker; put a reverse proxy in front of the API if a browser needs it"),
            rejected(
                    "authorization-plugin",
                    "authorization-plugins",
                    "Skep does not load authorization plugins; use skep access"),
            rejected("oom-score-adjust", "set OOMScoreAdjust= in the systemd unit"),
            rejected("rootless", "run skepd as a non-root user with its own directories instead"),
            new DockerdOnlyOption("graph", List.of("-g", "--graph"), NOTHING, "removed from Docker; use data-root"),
            new DockerdOnlyOption(
                    null, List.of("-r", "--restart"), NOTHING, "removed from Docker; use restart policies"),
            rejected("swarm-raft-heartbeat-tick", RAFT_TICKS),
            rejected("swarm-raft-election-tick", RAFT_TICKS),
            rejected("cluster-store", CLUSTER_STORE),
            rejected("cluster-store-opt", "cluster-store-opts", CLUSTER_STORE),
            rejected("cluster-advertise", CLUSTER_STORE),
            keyOnly("deprecated-key-path", "removed from Docker; nodes are identified by their swarm certificates"));

    private static final Map<String, DockerdOnlyOption> BY_KEY = new TreeMap<>();
    private static final Map<String, DockerdOnlyOption> BY_FLAG = new TreeMap<>();

    static {
        for (DockerdOnlyOption foreign : ALL) {
            if (foreign.key != null) {
                BY_KEY.put(foreign.key, foreign);
            }
            foreign.flags.forEach(flag -> BY_FLAG.put(flag, foreign));
        }
    }

    private static DockerdOnlyOption ignored(String flag, String key, String values, String hint) {
        return new DockerdOnlyOption(
                key, List.of("--" + flag), values.equals(".*") ? ANYTHING : Pattern.compile(values), hint);
    }

    private static DockerdOnlyOption rejected(String name, String hint) {
        return rejected(name, name, hint);
    }

    private static DockerdOnlyOption rejected(String flag, String key, String hint) {
        return new DockerdOnlyOption(key, List.of("--" + flag), NOTHING, hint);
    }

    private static DockerdOnlyOption keyOnly(String key, String hint) {
        return new DockerdOnlyOption(key, List.of(), NOTHING, hint);
    }

    static @Nullable DockerdOnlyOption byKey(String key) {
        return BY_KEY.get(key);
    }

    static @Nullable DockerdOnlyOption byFlag(String flag) {
        return BY_FLAG.get(flag);
    }

    /** Whether a dockerd-only flag takes a value. */
    static boolean needsValue(String flag) {
        return !SWITCHES.contains(flag);
    }

    /** Whether every value is accepted and ignored. */
    boolean isAlwaysIgnored() {
        return ignoredValues.equals(ANYTHING);
    }

    /** Whether Skep can safely ignore this value. */
    boolean accepts(String value) {
        boolean notSet = NOT_SET.contains(value) && !(value.equals("0") && STOP_TIMEOUT.equals(key));
        return notSet || ignoredValues.matcher(value).matches();
    }

    /** Whether Skep can safely ignore this JSON value, including all nested values. */
    boolean accepts(ConfigJson value) {
        return switch (value) {
            case ConfigJson.Null _ -> true;
            case ConfigJson.Text text -> accepts(text.value());
            case ConfigJson.Numeral number -> accepts(number.value());
            case ConfigJson.Bool bool -> accepts(Boolean.toString(bool.value()));
            case ConfigJson.Array array -> array.elements().stream().allMatch(this::accepts);
            case ConfigJson.Members object -> object.members().stream().allMatch(member -> accepts(member.value()));
        };
    }
}
