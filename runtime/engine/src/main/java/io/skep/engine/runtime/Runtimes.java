package io.skep.engine.runtime;

import com.google.protobuf.Any;
import io.skep.common.EngineException;
import io.skep.containerd.containers.Container;
import io.skep.containerd.runc.Options;
import io.skep.engine.device.NvidiaRuntime;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * The configured OCI runtimes, such as runc and crun, and their options for containerd's shim.
 *
 * @param paths of the binaries, by runtime name
 * @param defaultName name of the default runtime
 * @param incompatible names of the runtimes that do not work on this host
 * @param support by runtime name; empty until {@link #checkedAgainst}
 * @param callTimeout time limit for one runtime call, after which the runtime is killed
 */
public record Runtimes(
        Map<String, String> paths,
        String defaultName,
        Set<String> incompatible,
        Map<String, Support> support,
        Duration callTimeout) {
    /** Longer than any call takes on a slow, busy host. */
    public static final Duration CALL_TIMEOUT = Duration.ofMinutes(2);

    private static final String SHIM = "io.containerd.runc.v2";
    static final String RUNC = "runc";
    static final String CRUN = "crun";

    /** What a runtime reports about itself. */
    public record Support(RuntimeVersion version, RecursiveReadOnly readOnly) {
        private static final Support UNKNOWN = new Support(new RuntimeVersion("", "", ""), RecursiveReadOnly.NONE);
    }

    public Runtimes {
        paths = Map.copyOf(paths);
        incompatible = Set.copyOf(incompatible);
        support = Map.copyOf(support);
        if (!paths.containsKey(defaultName)) {
            throw EngineException.invalid("invalid default runtime \"" + defaultName + "\": expected one of "
                    + new TreeMap<>(paths).keySet());
        }
    }

    public Runtimes(Map<String, String> paths, String normal, Duration patience) {
        this(paths, normal, Set.of(), Map.of(), patience);
    }

    /**
     * Returns the configured runtimes, plus crun if it is installed.
     *
     * @param normal the default runtime; if empty, runc until crun has been probed, or crun if runc is missing
     */
    public static Runtimes of(Map<String, String> configured, String normal, Predicate<String> installed) {
        Map<String, String> paths = new HashMap<>(configured);
        if (installed.test(CRUN)) {
            paths.putIfAbsent(CRUN, CRUN);
        }
        boolean withoutRunc = !installed.test(paths.getOrDefault(RUNC, RUNC)) && paths.containsKey(CRUN);
        return new Runtimes(paths, !normal.isEmpty() ? normal : withoutRunc ? CRUN : RUNC, CALL_TIMEOUT);
    }

    /** Returns a copy that knows what each runtime supports, and which are incompatible with the host. */
    public Runtimes checkedAgainst(HostFeatures host) throws InterruptedException {
        Set<String> unusable = new HashSet<>();
        Map<String, Support> found = new HashMap<>();
        for (Map.Entry<String, String> each : paths.entrySet()) {
            RuntimeVersion version = RuntimeVersion.of(each.getValue());
            found.put(each.getKey(), new Support(version, RecursiveReadOnly.of(each.getValue(), version)));
            if (host.mixedCgroups() && version.name().equals(CRUN)) {
                unusable.add(each.getKey());
            }
        }
        return new Runtimes(paths, defaultName, unusable, found, callTimeout);
    }

    Runtimes withDefault(String name) {
        return new Runtimes(paths, name, incompatible, support, callTimeout);
    }

    static String incompatibilityMessage(String name) {
        return "runtime " + name + " does not support this host's hybrid cgroup v1 and v2 hierarchy"
                + " (/sys/fs/cgroup/unified/cgroup.controllers is not empty): use runc, or boot with"
                + " the kernel option systemd.unified_cgroup_hierarchy=1";
    }

    /** Whether the name is NVIDIA's and no such runtime is configured, so that the default one stands in for it. */
    public boolean emulatesNvidia(String name) {
        return name.equals(NvidiaRuntime.NAME) && !paths.containsKey(name);
    }

    private String resolve(String name) {
        return name.isEmpty() || emulatesNvidia(name) ? defaultName : name;
    }

    /** Returns a runtime's support for recursive read-only mounts. */
    public RecursiveReadOnly readOnly(String name) {
        return support.getOrDefault(resolve(name), Support.UNKNOWN).readOnly();
    }

    public RuntimeVersion version(String name) {
        return support.getOrDefault(resolve(name), Support.UNKNOWN).version();
    }

    /** Rejects an unknown or incompatible runtime. */
    public void check(String name) {
        String asked = resolve(name);
        if (!paths.containsKey(asked)) {
            throw EngineException.invalid("unknown or invalid runtime name: " + name);
        }
        if (incompatible.contains(asked)) {
            throw EngineException.invalid(incompatibilityMessage(asked));
        }
    }

    /**
     * Returns the runtime configuration for containerd.
     *
     * @param name a runtime, or empty for the default
     */
    public Container.Runtime of(String name) {
        String program = paths.getOrDefault(resolve(name), "");
        Options options = Options.newBuilder().setBinaryName(program).build();
        return Container.Runtime.newBuilder()
                .setName(SHIM)
                .setOptions(Any.newBuilder()
                        .setTypeUrl("containerd.runc.v1.Options")
                        .setValue(options.toByteString()))
                .build();
    }
}
