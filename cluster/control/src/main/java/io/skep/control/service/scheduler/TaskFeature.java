package io.skep.control.service.scheduler;

import io.skep.control.model.EngineVersion;
import io.skep.control.model.HostOptionSupport;
import io.skep.control.model.NodeCapabilities;
import io.skep.wire.NetworkSpec;
import io.skep.wire.Node;
import io.skep.wire.Task;
import io.skep.wire.TaskSpec;
import java.util.ArrayList;
import java.util.List;

/**
 * A part of a task spec that Docker Engines, or old ones, would ignore. Tasks that use it are placed only on nodes that
 * support it.
 */
public enum TaskFeature {
    SWAP_LIMITS("--memory-swap and --memory-swappiness", 29),
    SHIPPED_FILES("files from the project directory", TaskFeature.NO_DOCKER),
    ONE_OFF("the commands of skep run", TaskFeature.NO_DOCKER),
    ONE_OFF_SERVER("the names and bound ports of skep compose run", TaskFeature.NO_DOCKER),
    PROXY("routes of the HTTPS proxy", 17),
    PROXY_BESIDE_PORTS("proxy routes beside other published ports", TaskFeature.NO_DOCKER),
    PROXY_PORTS("proxy routes to several ports", 17),
    /** Docker Engines give every task on the ingress network outside access. */
    PROXY_TO_INTERNAL("proxy routes to a service with only internal networks", TaskFeature.NO_DOCKER);

    private static final int NO_DOCKER = 0;

    private final String options;
    private final int dockerMajor;

    TaskFeature(String options, int dockerMajor) {
        this.options = options;
        this.dockerMajor = dockerMajor;
    }

    static List<TaskFeature> usedBy(Task task) {
        TaskSpec spec = task.getSpec();
        List<TaskFeature> features = new ArrayList<>();
        if (spec.getResources().hasSwapBytes() || spec.getResources().hasMemorySwappiness()) {
            features.add(SWAP_LIMITS);
        }
        if (task.hasOneOff()) {
            features.add(ONE_OFF);
            if (task.getOneOff().getBoundPortsCount() > 0
                    || spec.getNetworksList().stream().anyMatch(network -> network.getAliasesCount() > 0)) {
                features.add(ONE_OFF_SERVER);
            }
        }
        if (HostOptionSupport.shipsFiles(spec)) {
            features.add(SHIPPED_FILES);
        }
        if (spec.getProxyPort() != 0) {
            features.add(spec.getProxyNeedsSkep() ? PROXY_BESIDE_PORTS : PROXY);
            if (spec.getProxyExtraPortsCount() > 0) {
                features.add(PROXY_PORTS);
            }
            if (hasOnlyInternalNetworks(task)) {
                features.add(PROXY_TO_INTERNAL);
            }
        }
        return List.copyOf(features);
    }

    private static boolean hasOnlyInternalNetworks(Task task) {
        List<NetworkSpec> own = task.getNetworksList().stream()
                .map(attachment -> attachment.getNetwork().getSpec())
                .filter(network -> !network.getIngress())
                .toList();
        return !own.isEmpty() && own.stream().allMatch(NetworkSpec::getInternal);
    }

    boolean isSupportedBy(Node node) {
        if (NodeCapabilities.isSkep(node)) {
            return true;
        }
        if (this == PROXY_BESIDE_PORTS && NodeCapabilities.isWindows(node)) {
            // Unlike Linux, it does not filter a task's ingress address.
            return true;
        }
        EngineVersion version = EngineVersion.of(node);
        return dockerMajor != NO_DOCKER && (version == null || version.major() >= dockerMajor);
    }

    public String requirement() {
        return options + " need Skep" + (dockerMajor == NO_DOCKER ? "" : " or Docker Engine " + dockerMajor);
    }
}
