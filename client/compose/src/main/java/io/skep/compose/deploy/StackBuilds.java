package io.skep.compose.deploy;

import io.skep.apitypes.registry.RegistryOverview;
import io.skep.apitypes.registry.RegistryRoutes;
import io.skep.common.json.JsonView;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.spec.ImagePlatforms;
import io.skep.compose.spec.StackModel;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Builds a stack's images on the manager, and pushes them to the cluster registry if it is enabled. The docker CLI
 * sends the context, so ignore files, secrets and SSH agents work as in {@code docker build}.
 */
public final class StackBuilds {
    /** Runs the docker CLI against the same daemon. */
    @FunctionalInterface
    public interface DockerRunner {
        /** Returns the exit code. */
        int run(List<String> arguments, Map<String, String> environment, String input)
                throws IOException, InterruptedException;
    }

    /** When to build the image of a service. */
    public enum When {
        ALWAYS,
        MISSING,
        NEVER
    }

    private final StackApi api;
    private final DockerRunner docker;
    private final Diagnostics diagnostics;
    private final Consumer<String> progress;
    private @Nullable RegistryOverview registry;

    public StackBuilds(StackApi api, DockerRunner docker, Diagnostics diagnostics, Consumer<String> progress) {
        this.api = api;
        this.docker = docker;
        this.diagnostics = diagnostics;
        this.progress = progress;
    }

    /** Returns the images by the name of their service. */
    public Map<String, ServiceImage> build(StackModel stack) throws IOException, InterruptedException {
        Map<String, ServiceImage> images = new HashMap<>();
        for (StackModel.Service service : stack.services()) {
            if (service.build() != null) {
                images.put(service.name(), build(service, List.of()));
            }
        }
        return images;
    }

    /**
     * Builds the image of a service that has a build, with options for {@code docker build} that win over the files.
     */
    public ServiceImage build(StackModel.Service service, List<String> options)
            throws IOException, InterruptedException {
        StackModel.Build build = Objects.requireNonNull(service.build());
        String tag = tag(service);
        progress.accept("Building the image of service " + service.name());
        List<String> arguments = new ArrayList<>(List.of("build", "--tag=" + tag));
        arguments.addAll(build.arguments());
        arguments.addAll(arguments.size() - 1, options);
        require(service, "build", docker.run(arguments, build.environment(), build.dockerfile()));
        if (registry().enabled()) {
            require(service, "push", docker.run(List.of("push", "--quiet", tag), Map.of(), ""));
            return ServiceImage.resolve(api, tag, "");
        }
        diagnostics.note(
                service.origin().get("build"),
                "Skep nodes fetch the image from this manager; to replicate it, and keep it for a rollback, run: skep registry up");
        return stored(tag, build);
    }

    /** Returns the name under which the nodes find the built image of a service. */
    public String tag(StackModel.Service service) throws IOException {
        return tag(registry(), service);
    }

    public static String tag(RegistryOverview registry, StackModel.Service service) {
        // Without a host, nodes would look for the image on Docker Hub first.
        String host = registry.enabled() ? "localhost:" + registry.port() : "localhost";
        return service.image().startsWith(host + "/")
                ? ServiceImage.familiar(service.image())
                : host + "/" + Objects.requireNonNull(service.build()).repository() + ":latest";
    }

    private RegistryOverview registry() throws IOException {
        if (registry == null) {
            registry = api.call(RegistryRoutes.STATUS.at());
        }
        return registry;
    }

    private ServiceImage stored(String tag, StackModel.Build build) throws IOException {
        JsonView image = api.get("/images/" + tag + "/json");
        return new ServiceImage(
                tag + "@" + image.text("Descriptor", "digest"),
                build.platforms().isEmpty()
                        ? List.of(ImagePlatforms.of(image.text("Os"), image.text("Architecture")))
                        : build.platforms().stream()
                                .map(ImagePlatforms::of)
                                .distinct()
                                .toList());
    }

    private void require(StackModel.Service service, String step, int exitCode) throws IOException {
        if (exitCode != 0) {
            diagnostics.error(
                    service.origin().get("build"),
                    "docker " + step + " failed with exit code " + exitCode + "; see its output above");
            diagnostics.requireNoErrors();
        }
    }
}
