package io.skep.compose.commit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNullElse;

import io.skep.apitypes.registry.RegistryOverview;
import io.skep.apitypes.registry.RegistryRoutes;
import io.skep.apitypes.stack.BuildOutputLine;
import io.skep.apitypes.stack.DirectoryBuildRequest;
import io.skep.apitypes.stack.StackRoutes;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.compose.deploy.ServiceImage;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.spec.ImagePlatforms;
import io.skep.compose.spec.StackModel;
import io.skep.http.ApiExchange;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import io.skep.http.EngineConnection;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * Builds a commit's images into the cluster registry.
 *
 * <p>A service's label {@link SkepLabel#BUILT_FROM} has the digests of the build's inputs and of its image. With the
 * same inputs, the image is kept: a new leader has no build cache, and its image would restart the service.
 */
final class CommitBuilds {

    /** The stack with its labels, and the images by the name of their service. */
    record Result(StackModel stack, Map<String, ServiceImage> images) {}

    private record Built(String inputs, String digest, List<String> platforms) {}

    /** The builder reported a failure. Other exceptions are failures of the API. */
    private static final class FailedException extends IOException {
        FailedException(String message) {
            super(message);
        }
    }

    private final StackApi api;
    private final StoredLogins logins;
    private final Consumer<String> log;

    CommitBuilds(StackApi api, StoredLogins logins, Consumer<String> log) {
        this.api = api;
        this.logins = logins;
        this.log = log;
    }

    /** @param inputs by the name of their service */
    Result build(StackModel stack, Map<String, BuildInputs> inputs) throws IOException {
        RegistryOverview registry = api.call(RegistryRoutes.STATUS.at());
        if (!registry.enabled()) {
            throw new IOException(
                    "the stack builds images, which needs the cluster registry; run \"skep registry up\", and then: skep stack sync --force "
                            + stack.name());
        }
        NodePlatforms nodes = NodePlatforms.of(api.list("/nodes"));
        Map<String, ServiceImage> images = new HashMap<>();
        Map<String, ServiceImage> byImageName = new TreeMap<>();
        List<StackModel.Service> services = new ArrayList<>();
        for (StackModel.Service service : stack.services()) {
            StackModel.Build build = service.build();
            if (build == null) {
                services.add(service);
                continue;
            }
            BuildInputs own = Objects.requireNonNull(inputs.get(service.name()));
            byImageName.forEach((name, image) -> own.offerImage(name, image.reference()));
            String tag = "localhost:" + registry.port() + "/" + build.repository() + ":latest";
            Built built = build.platforms().isEmpty()
                    ? buildForNodes(service.name(), own, tag, nodes)
                    : buildUnlessCurrent(service.name(), own, tag, build.platforms());
            ServiceImage image = new ServiceImage(
                    tag + "@" + built.digest(),
                    built.platforms().stream()
                            .map(ImagePlatforms::of)
                            .distinct()
                            .toList());
            images.put(service.name(), image);
            if (!service.image().isEmpty()) {
                byImageName.put(service.image().replaceFirst(":latest$", ""), image);
            }
            services.add(labelled(service, built));
        }
        for (StackModel.Service service : services) {
            ServiceImage shared = byImageName.get(service.image().replaceFirst(":latest$", ""));
            if (shared != null) {
                images.putIfAbsent(service.name(), shared);
            }
        }
        return new Result(
                new StackModel(
                        stack.name(),
                        stack.origin(),
                        stack.networks(),
                        stack.data(),
                        services,
                        stack.inactiveServices(),
                        stack.shipments(),
                        stack.local()),
                images);
    }

    private static StackModel.Service labelled(StackModel.Service service, Built built) {
        Map<String, String> labels = new JsonView(service.spec()).texts("Labels");
        labels.put(SkepLabel.BUILT_FROM.key(), built.inputs() + " " + built.digest());
        Map<String, Object> spec = new LinkedHashMap<>(service.spec());
        spec.put("Labels", labels);
        return new StackModel.Service(service.name(), service.origin(), spec, service.build());
    }

    /**
     * One dead node must not block all commits. Its platform is tried first, because many builds do not need a node of
     * it.
     */
    private Built buildForNodes(String service, BuildInputs inputs, String tag, NodePlatforms nodes)
            throws IOException {
        try {
            return buildUnlessCurrent(service, inputs, tag, nodes.all());
        } catch (FailedException e) {
            if (nodes.buildable().isEmpty() || nodes.buildable().equals(nodes.all())) {
                throw e;
            }
            log.accept("WARNING: " + e.getMessage() + "; trying only the platforms that have an available Skep node");
            return buildUnlessCurrent(service, inputs, tag, nodes.buildable());
        }
    }

    private Built buildUnlessCurrent(String service, BuildInputs inputs, String tag, List<String> platforms)
            throws IOException {
        String[] label = api.find("/services/" + service)
                .text("Spec", "Labels", SkepLabel.BUILT_FROM.key())
                .split(" ", 2);
        Built deployed = new Built(label[0], label[label.length - 1], platforms);
        if (!inputs.alwaysRuns()
                && deployed.inputs().equals(inputs.digest(platforms))
                && isStored(tag, deployed.digest())) {
            log.accept("The image of service " + service + " is up to date");
            return deployed;
        }
        log.accept("Building the image of service " + service + " for " + String.join(", ", platforms));
        String digest = run(service, inputs.request(tag, platforms, logins));
        // A new label alone would update the service, and so rerun a job.
        return digest.equals(deployed.digest()) ? deployed : new Built(inputs.digest(platforms), digest, platforms);
    }

    private boolean isStored(String tag, String digest) throws IOException {
        try {
            return api.get("/distribution/" + tag + "@" + ApiRequest.encode(digest) + "/json")
                    .has("Descriptor");
        } catch (ApiStatusException e) {
            return false;
        }
    }

    private String run(String service, DirectoryBuildRequest request) throws IOException {
        String failed = "failed to build the image of service " + service + ": ";
        try (EngineConnection connection = api.connect();
                BufferedReader lines = new BufferedReader(new InputStreamReader(
                        api.stream(
                                        connection,
                                        ApiRequest.of(StackRoutes.BUILD.at().withBody(request)))
                                .bodyStream(),
                        UTF_8))) {
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                BuildOutputLine message = StackRoutes.BUILD.response().read(JsonView.read(line.getBytes(UTF_8)));
                if (message.error() != null) {
                    String error = failed + message.error();
                    // A lost build node is not the commit's fault.
                    throw message.errorDetail() != null && message.errorDetail().nodeLost()
                            ? new ApiExchange.UnreachableException(error)
                            : new FailedException(error);
                }
                if (message.aux() != null) {
                    return message.aux().id();
                }
                log.accept(requireNonNullElse(message.stream(), ""));
            }
        } catch (ApiStatusException e) {
            throw new IOException(
                    failed
                            + e.getMessage()
                            + (e.status() == 403
                                    ? "; use an image from a registry, or let an administrator follow the stack"
                                    : ""),
                    e);
        }
        throw new ApiExchange.UnreachableException(failed + "the daemon ended the build without a result");
    }
}
