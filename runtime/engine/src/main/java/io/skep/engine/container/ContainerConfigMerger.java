package io.skep.engine.container;

import io.skep.common.EngineException;
import io.skep.common.container.EnvironmentVariables;
import io.skep.engine.log.LogDrivers;
import io.skep.engine.record.Config;
import io.skep.engine.record.HealthConfig;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.LogConfig;
import io.skep.engine.record.Ulimit;
import io.skep.engine.runtime.OciSpecification;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Merges a create request with the image config and applies defaults. */
public final class ContainerConfigMerger {
    private static final long SHM_BYTES = 64L << 20;

    private ContainerConfigMerger() {}

    /** Returns the image configuration for a commit: the requested values, with the container's as defaults. */
    public static Config forCommit(Config requested, Config container) {
        Config.Builder merged = config(requested, container).toBuilder();
        if (requested.getOnBuildCount() == 0) {
            merged.addAllOnBuild(container.getOnBuildList());
        }
        if (!requested.hasStopTimeout() && container.hasStopTimeout()) {
            merged.setStopTimeout(container.getStopTimeout());
        }
        return merged.build();
    }

    /** Returns the user's configuration, with the image's values for unset fields. */
    static Config config(Config user, Config image) {
        Config.Builder config = user.toBuilder();
        if (user.getUser().isEmpty()) {
            config.setUser(image.getUser());
        }
        if (user.getWorkingDir().isEmpty()) {
            config.setWorkingDir(image.getWorkingDir());
        }
        if (user.getStopSignal().isEmpty()) {
            config.setStopSignal(image.getStopSignal());
        }
        if (user.getEntrypointCount() == 0) {
            if (user.getCmdCount() == 0) {
                config.addAllCmd(image.getCmdList());
            }
            if (!user.getEntrypointGiven()) {
                config.addAllEntrypoint(image.getEntrypointList());
            }
        } else if (user.getEntrypointList().equals(List.of(""))) {
            // A single empty string clears the image's entrypoint.
            config.clearEntrypoint();
        }
        if (user.getShellCount() == 0) {
            config.addAllShell(image.getShellList());
        }
        config.addAllEnv(EnvironmentVariables.notOverridden(image.getEnvList(), user.getEnvList()));
        Map<String, String> labels = new LinkedHashMap<>(image.getLabelsMap());
        labels.putAll(user.getLabelsMap());
        config.putAllLabels(labels);
        config.clearExposedPorts().addAllExposedPorts(union(image.getExposedPortsList(), user.getExposedPortsList()));
        config.clearVolumes().addAllVolumes(union(image.getVolumesList(), user.getVolumesList()));
        if (image.hasHealthcheck()) {
            config.setHealthcheck(healthcheck(user.getHealthcheck(), image.getHealthcheck()));
        }
        return config.build();
    }

    private static Set<String> union(List<String> image, List<String> user) {
        Set<String> all = new LinkedHashSet<>(image);
        all.addAll(user);
        return all;
    }

    private static HealthConfig healthcheck(HealthConfig user, HealthConfig image) {
        HealthConfig.Builder health = user.toBuilder();
        if (user.getTestCount() == 0) {
            health.addAllTest(image.getTestList());
        }
        if (user.getInterval() == 0) {
            health.setInterval(image.getInterval());
        }
        if (user.getTimeout() == 0) {
            health.setTimeout(image.getTimeout());
        }
        if (user.getStartPeriod() == 0) {
            health.setStartPeriod(image.getStartPeriod());
        }
        if (user.getStartInterval() == 0) {
            health.setStartInterval(image.getStartInterval());
        }
        if (user.getRetries() == 0) {
            health.setRetries(image.getRetries());
        }
        return health.build();
    }

    /**
     * Fills in the defaults of a host config, so that inspect shows the effective values.
     *
     * @param defaults the daemon's defaults, which override Docker's
     * @param runtime name of the default runtime
     */
    static HostConfig hostConfig(HostConfig user, HostConfig defaults, boolean unifiedCgroups, String runtime) {
        HostConfig.Builder host = user.toBuilder();
        if (user.getNetworkMode().isEmpty() || user.getNetworkMode().equals("default")) {
            host.setNetworkMode("bridge");
        }
        if (user.getRestartPolicy().getName().isEmpty()) {
            host.getRestartPolicyBuilder().setName("no");
        }
        if (user.getShmSize() == 0) {
            host.setShmSize(defaults.getShmSize() == 0 ? SHM_BYTES : defaults.getShmSize());
        }
        if (user.getIpcMode().isEmpty()) {
            host.setIpcMode(defaults.getIpcMode().isEmpty() ? "private" : defaults.getIpcMode());
        }
        if (user.getCgroupnsMode().isEmpty()) {
            String machines = unifiedCgroups ? "private" : "host";
            host.setCgroupnsMode(defaults.getCgroupnsMode().isEmpty() ? machines : defaults.getCgroupnsMode());
        }
        if (user.getRuntime().isEmpty()) {
            host.setRuntime(runtime);
        }
        if (user.getResources().getMemorySwappiness() == -1) {
            host.getResourcesBuilder().clearMemorySwappiness();
        }
        if (defaults.getInit() && !user.hasInit() && user.getPidMode().isEmpty()) {
            host.setInit(true);
        }
        host.setLogConfig(logConfig(user.getLogConfig(), defaults));
        addUlimits(host, defaults);
        addSecurityOptions(host, defaults);
        List<String> conflicts = conflicts(host.build());
        if (!conflicts.isEmpty()) {
            throw EngineException.invalid(String.join("; ", conflicts));
        }
        return OciSpecification.withDefaultPaths(host.build());
    }

    /** Returns the default log driver. */
    public static String logDriver(HostConfig defaults) {
        String type = defaults.getLogConfig().getType();
        return type.isEmpty() ? LogDrivers.DEFAULT : type;
    }

    /** Default log options apply only to the default driver, except for the cache options, which apply to all. */
    private static LogConfig logConfig(LogConfig user, HostConfig defaults) {
        String defaultDriver = logDriver(defaults);
        String type = user.getType().isEmpty() ? defaultDriver : user.getType();
        LogConfig.Builder log = LogConfig.newBuilder().setType(type);
        defaults.getLogConfig().getConfigMap().forEach((option, value) -> {
            if (type.equals(defaultDriver) || option.startsWith(LogDrivers.CACHE)) {
                log.putConfig(option, value);
            }
        });
        return log.putAllConfig(user.getConfigMap()).build();
    }

    private static void addUlimits(HostConfig.Builder host, HostConfig defaults) {
        for (Ulimit limit : defaults.getResources().getUlimitsList()) {
            if (host.getResources().getUlimitsList().stream()
                    .noneMatch(own -> own.getName().equals(limit.getName()))) {
                host.getResourcesBuilder().addUlimits(limit);
            }
        }
    }

    private static void addSecurityOptions(HostConfig.Builder host, HostConfig defaults) {
        for (String option : defaults.getSecurityOptList()) {
            String name = option.split("=", 2)[0];
            boolean free = host.getPrivileged() && name.equals("seccomp");
            if (!free && host.getSecurityOptList().stream().noneMatch(own -> own.startsWith(name))) {
                host.addSecurityOpt(option);
            }
        }
    }

    private static List<String> conflicts(HostConfig host) {
        List<String> conflicts = new ArrayList<>();
        String policy = host.getRestartPolicy().getName();
        if (!Set.of("no", "always", "unless-stopped", "on-failure").contains(policy)) {
            conflicts.add("invalid restart policy: unknown policy '" + policy
                    + "'; use one of 'no', 'always', 'on-failure', or 'unless-stopped'");
        }
        if (host.getRestartPolicy().getMaximumRetryCount() < 0) {
            conflicts.add("invalid restart policy: maximum retry count cannot be negative");
        }
        if (host.getRestartPolicy().getMaximumRetryCount() > 0 && !policy.equals("on-failure")) {
            conflicts.add("invalid restart policy: maximum retry count can only be used with 'on-failure'");
        }
        if (host.getAutoRemove() && !policy.equals("no")) {
            conflicts.add("can't create 'AutoRemove' container with restart policy");
        }
        if (host.getShmSize() < 0) {
            conflicts.add("SHM size can not be less than 0");
        }
        return conflicts;
    }
}
