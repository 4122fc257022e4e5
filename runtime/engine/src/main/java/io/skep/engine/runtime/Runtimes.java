package io.skep.engine.runtime;

import com.google.protobuf.Any;
import io.skep.common.EngineException;
import io.skep.containerd.containers.Container;
import io.skep.containerd.runc.Options;
import io.skep.engine.device.NvidiaRuntime;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The configured OCI runtimes, such as runc and crun, and their options for containerd's shim.
 *
 * @param paths of the binaries, by runtime name
 * @param defaultName name of the default runtime
 * @param incompatible names of the runtimes that do not work on this host
 * @param readOnly the support for recursive read-only mounts, by runtime name
 * @param callTimeout time limit for one runtime call, after which the runtime is killed
 */
public record Runtimes(
        Map<String, String> paths,
        String defaultName,
        Set<String> incompatible,
        Map<String, RecursiveReadOnly> readOnly,
        Duration callTimeout) {
    /** Longer than any call takes on a slow, busy host. */
    public static final Duration CALL_TIMEOUT = Duration.ofMinutes(2);

    private static final Logger LOG = LoggerFactory.getLogger(Runtimes.class);
    private static final String SHIM = "io.containerd.runc.v2";
    static final String RUNC = "runc";
    static final String CRUN = "crun";

    public Runtimes {
        paths = Map.copyOf(paths);
        incompatible = Set.copyOf(incompatible);
        readOnly = Map.copyOf(readOnly);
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
        Map<String, RecursiveReadOnly> supported = new HashMap<>();
        for (Map.Entry<String, String> each : paths.entrySet()) {
            RuntimeVersion version = RuntimeVersion.of(each.getValue());
            supported.put(each.getKey(), RecursiveReadOnly.of(each.getValue(), version));
            if (host.mixedCgroups() && version.name().equals(CRUN)) {
                unusable.add(each.getKey());
                if (each.getKey().equals(defaultName)) {
                    LOG.warn(incompatibilityMessage(defaultName));
                }
            }
        }
        return new Runtimes(paths, defaultName, unusable, supported, callTimeout);
    }

    /**
     * Returns a copy with crun as the default if it works on this host, because it starts a container with a quarter
     * less CPU than runc.
     *
     * @param directory created for the probe and deleted afterwards
     * @param controlGroupParent the parent cgroup of containers
     */
    public Runtimes preferringCrun(Path directory, String controlGroupParent) throws InterruptedException {
        String program = paths.get(CRUN);
        if (program == null
                || defaultName.equals(CRUN)
                || incompatible.contains(CRUN)
                || !RuntimeProbe.succeeds(program, directory, controlGroupParent)) {
            return this;
        }
        return new Runtimes(paths, CRUN, incompatible, readOnly, callTimeout);
    }

    private static String incompatibilityMessage(String name) {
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
        return readOnly.getOrDefault(resolve(name), RecursiveReadOnly.NONE);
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
