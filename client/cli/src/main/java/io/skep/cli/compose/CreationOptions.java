package io.skep.cli.compose;

import io.skep.cli.command.SizeConverter;
import io.skep.cli.compose.ProjectDeployment.Recreate;
import io.skep.compose.deploy.PullPolicy;
import io.skep.compose.deploy.ShippingOptions;
import io.skep.compose.deploy.StackBuilds;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The options that {@code skep compose up} and {@code create} share. */
final class CreationOptions {
    /** The values of {@code --pull}. */
    enum Pull {
        POLICY,
        ALWAYS,
        MISSING,
        NEVER,
        BUILD
    }

    @Parameters(paramLabel = "SERVICE", description = "Service, with its dependencies (default: all)")
    private List<String> services = new ArrayList<>();

    @Option(names = "--build", description = "Build the images, also if they exist")
    private boolean build;

    @Option(names = "--no-build", description = "Build nothing, also if an image is missing")
    private boolean noBuild;

    @Option(
            names = "--pull",
            paramLabel = "WHEN",
            description = "When to pull images: always, missing or never (default: pull_policy, or missing)")
    private Pull pull = Pull.POLICY;

    @Option(
            names = "--scale",
            paramLabel = "SERVICE=COUNT",
            description = "Number of replicas, in place of that in the files")
    private Map<String, Long> scales = new LinkedHashMap<>();

    @Option(names = "--quiet-pull", description = "Print no progress of downloads")
    private boolean quietPull;

    @Option(names = "--force-recreate", description = "Replace the containers, also if nothing has changed")
    private boolean forceRecreate;

    @Option(names = "--no-recreate", description = "Keep existing containers, also if the files have changed")
    private boolean noRecreate;

    @Option(names = "--remove-orphans", description = "Remove the services that the files no longer have")
    private boolean removeOrphans;

    @Option(
            names = {"-y", "--yes"},
            description = "Do not ask if the change widens access")
    private boolean unusedYes;

    @Option(
            names = "--overwrite",
            paramLabel = "PATH",
            description = "Shipped file or directory whose content replaces that in its volume; the old data is kept")
    private List<String> overwrite = new ArrayList<>();

    @Option(
            names = "--max-ship-size",
            paramLabel = "SIZE",
            converter = SizeConverter.class,
            description = "Largest file or directory to ship to the cluster (default: 1g)")
    private long shipBytesMax = ShippingOptions.DEFAULT_BYTES_MAX;

    List<String> services() {
        return services;
    }

    /**
     * Returns the deployment with these options.
     *
     * @param renewsVolumes {@code --renew-anon-volumes}, which implies {@code --force-recreate}
     * @param recreatesDependencies {@code --always-recreate-deps}
     */
    ProjectDeployment deployment(ComposeSession session, boolean renewsVolumes, boolean recreatesDependencies)
            throws IOException {
        reject(build && noBuild, "--build and --no-build");
        reject(noRecreate && forceRecreate, "--force-recreate and --no-recreate");
        reject(noRecreate && renewsVolumes, "--renew-anon-volumes and --no-recreate");
        reject(noRecreate && recreatesDependencies, "--always-recreate-deps and --no-recreate");
        ProjectDeployment deployment = session.deployment(services);
        if (noBuild) {
            deployment.build(StackBuilds.When.NEVER);
        } else if (build || pull == Pull.BUILD) {
            deployment.build(StackBuilds.When.ALWAYS);
        }
        deployment.pull(pull == Pull.BUILD ? PullPolicy.MISSING : PullPolicy.valueOf(pull.name()));
        deployment.quietPull(quietPull);
        deployment.scale(scales);
        deployment.ship(shipBytesMax, overwrite);
        deployment.removeOrphans(removeOrphans);
        if (noRecreate) {
            deployment.recreate(Recreate.NONE);
        } else if (forceRecreate || renewsVolumes) {
            deployment.recreate(recreatesDependencies ? Recreate.ALL : Recreate.NAMED);
        } else if (recreatesDependencies) {
            deployment.recreate(Recreate.DEPENDENCIES);
        }
        return deployment;
    }

    static void reject(boolean combined, String options) throws IOException {
        if (combined) {
            throw new IOException(options + " exclude each other; remove one");
        }
    }
}
