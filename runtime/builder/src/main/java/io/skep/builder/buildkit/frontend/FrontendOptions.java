package io.skep.builder.buildkit.frontend;

import io.skep.builder.dockerfile.BuiltInFrontend;
import io.skep.builder.dockerfile.Dockerfile;
import io.skep.builder.dockerfile.LineRange;
import io.skep.builder.plan.BuildException;
import io.skep.builder.plan.BuildPlan;
import io.skep.builder.plan.BuildRequest;
import io.skep.builder.plan.BuildStep;
import io.skep.buildkit.control.Exporter;
import io.skep.common.EngineException;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.Resources;
import io.skep.engine.record.Ulimit;
import io.skep.image.oci.OciPlatform;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The frontend options of a build: the client's command-line flags under their BuildKit names. */
public record FrontendOptions(Map<String, String> options) {
    public static final String BUILD_ARGUMENT = "build-arg:";
    public static final String LABEL = "label:";
    public static final String CONTEXT = "context:";
    public static final String SOURCE_DATE_EPOCH = "source-date-epoch";

    /** Specific to Skep: forbids Git sources over SSH, which could use the keys of the node's root user. */
    public static final String NO_SSH = "skep.no-ssh";

    private static final String REQUEST = "requestid";
    private static final String HOST_NETWORK = "network.host";

    /** Specific to Skep. As a frontend option it is passed on to remote build nodes. */
    private static final String NO_HOST_NETWORK = "skep.no-host-network";

    /** Returns a copy that records the entitlements that the user has not granted. */
    public FrontendOptions withEntitlements(List<String> entitlements) {
        Map<String, String> all = new LinkedHashMap<>(options);
        if (!entitlements.contains(HOST_NETWORK)) {
            all.put(NO_HOST_NETWORK, "");
        }
        return new FrontendOptions(all);
    }

    /** Returns a copy with the exporters' {@code source-date-epoch} as the SOURCE_DATE_EPOCH build argument. */
    public FrontendOptions withSourceDateEpoch(List<Exporter> exporters) {
        Map<String, String> all = new LinkedHashMap<>(options);
        for (Exporter each : exporters) {
            String date = each.getAttrsOrDefault(SOURCE_DATE_EPOCH, "");
            String other = date.isEmpty() ? null : all.put(BUILD_ARGUMENT + "SOURCE_DATE_EPOCH", date);
            if (other != null && !other.equals(date)) {
                throw EngineException.invalid(SOURCE_DATE_EPOCH + "=" + date + " conflicts with SOURCE_DATE_EPOCH="
                        + other + ": use the same value for both");
            }
        }
        return new FrontendOptions(all);
    }

    /** Returns an option, empty when it is not given. */
    public String get(String name) {
        return options.getOrDefault(name, "");
    }

    /** Returns whether a built-in boolean build argument is true. */
    public boolean isEnabled(String argument) {
        return get(BUILD_ARGUMENT + argument).matches("(?i)1|t|true");
    }

    public String dockerfileName() {
        return options.getOrDefault("filename", "Dockerfile");
    }

    public boolean isCheck() {
        return options.containsKey(REQUEST);
    }

    /** Returns the lint settings. The build argument overrides the Dockerfile's check directive. */
    public String checkSettings(Dockerfile file) {
        return options.getOrDefault(
                BUILD_ARGUMENT + "BUILDKIT_DOCKERFILE_CHECK", file.directives().getOrDefault("check", ""));
    }

    public boolean usesCache(String stage) {
        String stages = options.get("no-cache");
        return stages == null
                || (!stages.isEmpty() && Stream.of(stages.split(",", -1)).noneMatch(stage::equalsIgnoreCase));
    }

    /** Returns the distinct target platforms. An empty string means the host platform. */
    public List<String> platforms() {
        return Stream.of(get("platform").split(",", -1))
                .map(String::strip)
                .distinct()
                .toList();
    }

    /** Rejects an unsupported frontend or frontend request with an error that names it. */
    public void requireSupported() {
        if (isCheck() && !get(REQUEST).equals(LintResult.REQUEST)) {
            throw EngineException.invalid("frontend request " + get(REQUEST) + " is not supported: only --check is");
        }
        String syntax = get(BUILD_ARGUMENT + "BUILDKIT_SYNTAX");
        if (!syntax.isEmpty()) {
            BuiltInFrontend.requireSupported(syntax, LineRange.NONE);
        }
    }

    /** Rejects a plan that uses the host network without the network.host entitlement. */
    public void requireEntitlements(BuildPlan plan) {
        for (BuildStep step : plan.steps()) {
            if (step instanceof BuildStep.Run run
                    && run.network().equals("host")
                    && options.containsKey(NO_HOST_NETWORK)) {
                throw new BuildException(
                        HOST_NETWORK + " is not allowed: build with --allow " + HOST_NETWORK,
                        run.label().lines());
            }
        }
    }

    public BuildRequest request(String platform) {
        Map<String, @Nullable String> arguments = new LinkedHashMap<>();
        Map<String, String> labels = new LinkedHashMap<>();
        Map<String, String> contexts = new LinkedHashMap<>();
        options.forEach((name, value) -> {
            if (name.startsWith(BUILD_ARGUMENT)) {
                arguments.put(name.substring(BUILD_ARGUMENT.length()), value);
            } else if (name.startsWith(LABEL)) {
                labels.put(name.substring(LABEL.length()), value);
            } else if (name.startsWith(CONTEXT)) {
                contexts.put(name.substring(CONTEXT.length()), value);
            }
        });
        return new BuildRequest(
                options.getOrDefault("target", ""),
                arguments,
                labels,
                platform,
                OciPlatform.host().toString(),
                contexts);
    }

    public HostConfig hostConfig() {
        Resources.Builder resources = Resources.newBuilder().setCgroupParent(options.getOrDefault("cgroup-parent", ""));
        for (String limit : options.getOrDefault("ulimit", "").split(",", -1)) {
            String[] parts = limit.split("[=:]", 3);
            if (parts.length > 1) {
                resources.addUlimits(Ulimit.newBuilder()
                        .setName(parts[0])
                        .setSoft(Long.parseLong(parts[1]))
                        .setHard(Long.parseLong(parts[parts.length - 1])));
            }
        }
        List<String> hosts = new ArrayList<>();
        for (String host : options.getOrDefault("add-hosts", "").split(",", -1)) {
            if (!host.isEmpty()) {
                hosts.add(host.replaceFirst("=", ":"));
            }
        }
        return HostConfig.newBuilder()
                .setResources(resources)
                .setNetworkMode(options.getOrDefault("force-network-mode", ""))
                .setShmSize(Long.parseLong(options.getOrDefault("shm-size", "0")))
                .addAllExtraHosts(hosts)
                .build();
    }
}
