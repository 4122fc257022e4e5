package io.skep.daemon.config;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A key of dockerd (20.10 to 29) that Skep has not. What changes nothing for Skep is accepted, so that a file from a
 * board with Docker can stay as it is; all else is refused by name, as a setting that does nothing misleads.
 *
 * @param key its name in the file, or null where dockerd has only the flag
 * @param flags its flags, or empty where dockerd has only the key
 * @param harmless what changes nothing, besides what dockerd takes for not set: an empty text, list or object, false, 0
 * @param hint why it changes nothing, or what to do instead
 */
record ForeignKey(@Nullable String key, List<String> flags, Pattern harmless, String hint) {
    private static final Pattern NOTHING = Pattern.compile("(?!)");
    private static final Pattern ANYTHING = Pattern.compile("(?s).*");
    private static final Set<String> NOT_SET = Set.of("", "false", "0");

    /** Flags that are followed by no value. */
    private static final Set<String> SWITCHES = Set.of(
            "--allow-direct-routing",
            "--cri-containerd",
            "--experimental",
            "--ip-forward-no-drop",
            "--live-restore",
            "--rootless",
            "--selinux-enabled");

    private static final String CONTAINERS =
            "Skep's engine has no such default; set it for each container or service that needs it";
    /** The one key for which 0 is a value: stop at once. */
    static final String STOP_TIMEOUT = "default-stop-timeout";

    private static final String IMAGES = "Skep's engine has no such setting";
    private static final String CLUSTER_STORE = "Docker itself removed it; the swarm keeps its own state";
    private static final String RAFT_TICKS = "Skep chooses the times of its consensus itself; remove it";
    private static final String NAMESPACES = "Skep has a namespace of its own in containerd";

    static final List<ForeignKey> ALL = List.of(
            passed("live-restore", "live-restore", ".*", "containers outlive a stop of skepd anyhow"),
            passed("experimental", "experimental", ".*", "Skep has no experimental mode: what there is can be used"),
            passed("feature", "features", ".*", "Skep has no features to switch"),
            new ForeignKey(
                    "storage-driver",
                    List.of("-s", "--storage-driver"),
                    Pattern.compile("overlay2?|overlayfs"),
                    "images and containers are kept with overlayfs; remove it"),
            passed(
                    "storage-opt",
                    "storage-opts",
                    "overlay2?\\.override_kernel_check=.*",
                    "the file systems of containers have no options here; remove it"),
            passed(
                    "exec-opt",
                    "exec-opts",
                    "native\\.cgroupdriver=(systemd|cgroupfs)",
                    "cgroups are made in the way that suits this machine; remove it"),
            passed("firewall-backend", "firewall-backend", ".*", "Skep filters with nftables, in a table of its own"),
            passed(
                    "ip-forward-no-drop",
                    "ip-forward-no-drop",
                    ".*",
                    "Skep never changes the policy of this host's firewall"),
            passed(
                    "userland-proxy-path",
                    "userland-proxy-path",
                    ".*",
                    "published ports are rules of the packet filter, without any such program"),
            passed("containerd-namespace", "containerd-namespace", ".*", NAMESPACES),
            new ForeignKey(
                    "containerd-plugin-namespace", List.of("--containerd-plugins-namespace"), ANYTHING, NAMESPACES),
            new ForeignKey("containerd-plugins-namespace", List.of(), ANYTHING, NAMESPACES),
            both("cpu-rt-period", CONTAINERS),
            both("cpu-rt-runtime", CONTAINERS),
            passed(
                    STOP_TIMEOUT,
                    STOP_TIMEOUT,
                    "10",
                    "the default is 10 seconds; use --stop-timeout for a container, --stop-grace-period for a service"),
            passed("init-path", "init-path", ".*", "docker-init, tini or catatonit is taken, whichever is installed"),
            both("selinux-enabled", "this engine sets no SELinux labels"),
            both("userns-remap", "containers run in the user namespace of the host"),
            both("cdi-spec-dir", "cdi-spec-dirs", CONTAINERS),
            both("nri-opts", CONTAINERS),
            both("cri-containerd", CONTAINERS),
            both(
                    "bridge-accept-fwmark",
                    "containers are reached by published ports; let marked packets in with rules of your own"),
            both("allow-direct-routing", "containers are reached by published ports, at the addresses of the host"),
            passed(
                    "network-control-plane-mtu",
                    "network-control-plane-mtu",
                    "1500",
                    "Skep takes the MTU of the link between the nodes; set it there"),
            both("network-diagnostic-port", "Skep has no such server; see metrics-addr"),
            both("allow-nondistributable-artifacts", IMAGES),
            both("api-cors-header", "Docker itself removed it; put a proxy in front of the API if a browser needs it"),
            both(
                    "authorization-plugin",
                    "authorization-plugins",
                    "Skep loads no plugins; give client certificates only to those who may control the cluster"),
            both("oom-score-adjust", "set OOMScoreAdjust= in the systemd unit"),
            both("rootless", "run skepd as a user with folders of its own instead"),
            new ForeignKey(
                    "graph",
                    List.of("-g", "--graph"),
                    NOTHING,
                    "Docker itself removed it; its name is data-root today"),
            new ForeignKey(
                    null,
                    List.of("-r", "--restart"),
                    NOTHING,
                    "Docker itself removed it; services have restart policies"),
            both("swarm-raft-heartbeat-tick", RAFT_TICKS),
            both("swarm-raft-election-tick", RAFT_TICKS),
            both("cluster-store", CLUSTER_STORE),
            both("cluster-store-opt", "cluster-store-opts", CLUSTER_STORE),
            both("cluster-advertise", CLUSTER_STORE),
            keyOnly("deprecated-key-path", "Docker itself removed it; nodes have certificates of the swarm"));

    private static final Map<String, ForeignKey> BY_KEY = new TreeMap<>();
    private static final Map<String, ForeignKey> BY_FLAG = new TreeMap<>();

    static {
        for (ForeignKey foreign : ALL) {
            if (foreign.key != null) {
                BY_KEY.put(foreign.key, foreign);
            }
            foreign.flags.forEach(flag -> BY_FLAG.put(flag, foreign));
        }
    }

    private static ForeignKey passed(String flag, String key, String values, String hint) {
        return new ForeignKey(
                key, List.of("--" + flag), values.equals(".*") ? ANYTHING : Pattern.compile(values), hint);
    }

    private static ForeignKey both(String name, String hint) {
        return both(name, name, hint);
    }

    private static ForeignKey both(String flag, String key, String hint) {
        return new ForeignKey(key, List.of("--" + flag), NOTHING, hint);
    }

    private static ForeignKey keyOnly(String key, String hint) {
        return new ForeignKey(key, List.of(), NOTHING, hint);
    }

    static @Nullable ForeignKey byKey(String key) {
        return BY_KEY.get(key);
    }

    static @Nullable ForeignKey byFlag(String flag) {
        return BY_FLAG.get(flag);
    }

    /** Whether the flag, which is one of this key's, is followed by a value. */
    static boolean needsValue(String flag) {
        return !SWITCHES.contains(flag);
    }

    /** Whether any value changes nothing. */
    boolean isHarmless() {
        return harmless.equals(ANYTHING);
    }

    /** Whether a value changes nothing. */
    boolean accepts(String value) {
        boolean notSet = NOT_SET.contains(value) && !(value.equals("0") && STOP_TIMEOUT.equals(key));
        return notSet || harmless.matcher(value).matches();
    }

    /** Whether a value of the file changes nothing, which is so when each value in it changes nothing. */
    boolean accepts(Json value) {
        return switch (value) {
            case Json.Null _ -> true;
            case Json.Text text -> accepts(text.value());
            case Json.Numeral number -> accepts(number.value());
            case Json.Bool bool -> accepts(Boolean.toString(bool.value()));
            case Json.Array array -> array.elements().stream().allMatch(this::accepts);
            case Json.Members object -> object.members().stream().allMatch(member -> accepts(member.value()));
        };
    }
}
