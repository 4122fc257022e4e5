package io.skep.cli.compose;

import io.skep.compose.deploy.DockerLogins;
import io.skep.compose.deploy.ImagePuller;
import io.skep.compose.deploy.ServiceImage;
import io.skep.compose.file.ComposeNode;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep compose pull}: fetches the images that the next {@code up} deploys. */
@Command(
        name = "pull",
        description = {"Pull the services' images.", "Nothing that runs changes until the next skep compose up."},
        footer = "skep compose pull")
final class ComposePullCommand extends ComposeVerb {
    enum Policy {
        ALWAYS,
        MISSING
    }

    @Parameters(paramLabel = "SERVICE", description = "Service (default: all)")
    private List<String> services = new ArrayList<>();

    @Option(names = "--include-deps", description = "Include the services that these depend on")
    private boolean dependencies;

    @Option(names = "--ignore-buildable", description = "Skip the services that have a build")
    private boolean ignoreBuildable;

    @Option(names = "--ignore-pull-failures", description = "Exit with 0 even if an image cannot be pulled")
    private boolean ignoreFailures;

    @Option(names = "--policy", paramLabel = "POLICY", description = "Replace each pull_policy: always or missing")
    private @Nullable Policy policy;

    @Option(
            names = {"-q", "--quiet"},
            description = "Print no progress")
    private boolean quiet;

    @Option(
            names = {"--parallel", "--no-parallel"},
            hidden = true)
    private boolean unusedParallel;

    @Override
    boolean supportsDryRun() {
        return true;
    }

    @Override
    boolean concernsStack() {
        return false;
    }

    @Override
    int run(ComposeSession session) throws IOException, InterruptedException {
        Map<String, ComposeNode> all = session.project(services).services();
        Map<String, ComposeNode> selected = new LinkedHashMap<>();
        (services.isEmpty() ? all.keySet() : services).forEach(key -> select(all, key, selected));
        Consumer<String> progress = quiet ? _ -> {} : session::progress;
        ImagePuller puller = new ImagePuller(
                session.api(),
                new DockerLogins(session.terminal().environment()),
                session.terminal().clock(),
                progress);
        Set<String> tried = new HashSet<>();
        List<String> failures = new ArrayList<>();
        for (Map.Entry<String, ComposeNode> entry : selected.entrySet()) {
            ComposeNode service = entry.getValue();
            String reason = reasonToSkip(session, entry.getKey(), service);
            if (reason != null) {
                progress.accept("Skipping " + entry.getKey() + ": " + reason);
            } else if (session.dryRun()) {
                progress.accept("Would pull " + image(service));
            } else if (tried.add(image(service))) {
                try {
                    puller.pull(image(service), service.get("platform").text());
                } catch (ApiStatusException e) {
                    String failure = "failed to pull " + image(service) + ": " + e.getMessage();
                    if (all.values().stream()
                            .anyMatch(each -> each.get("build").isPresent()
                                    && each.get("image")
                                            .text()
                                            .equals(service.get("image").text()))) {
                        session.progress("WARNING: " + failure + "; to build it, run: skep compose build");
                    } else if (ignoreFailures) {
                        session.progress("WARNING: " + failure);
                    } else {
                        failures.add(failure);
                    }
                }
            }
        }
        if (!failures.isEmpty()) {
            throw new IOException(String.join("; ", failures));
        }
        return 0;
    }

    private void select(Map<String, ComposeNode> all, String key, Map<String, ComposeNode> selected) {
        ComposeNode service = all.get(key);
        if (service != null && selected.put(key, service) == null && dependencies) {
            service.get("depends_on").members().keySet().forEach(needed -> select(all, needed, selected));
        }
    }

    private @Nullable String reasonToSkip(ComposeSession session, String key, ComposeNode service) throws IOException {
        String when = policy == null
                ? service.get("pull_policy").text()
                : policy.name().toLowerCase(Locale.ROOT);
        if (service.get("image").text().isEmpty()
                || (ignoreBuildable && service.get("build").isPresent())) {
            return "its image is built";
        } else if (when.matches("never|build")) {
            return "its pull_policy is " + when;
        }
        // Compose pulls the tag latest even if it is present.
        return when.matches("missing|if_not_present")
                        && !image(service).endsWith(":latest")
                        && ServiceImage.kept(session.api(), session.name(), session.name() + "_" + key, image(service))
                                .isPresent()
                ? "its image is present"
                : null;
    }

    private static String image(ComposeNode service) {
        return ServiceImage.familiar(service.get("image").text());
    }
}
