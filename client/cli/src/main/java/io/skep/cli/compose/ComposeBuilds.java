package io.skep.cli.compose;

import io.skep.cli.command.CommandContext;
import io.skep.cli.stack.DockerProcess;
import io.skep.common.image.ReferenceGrammar;
import io.skep.compose.deploy.PullPolicy;
import io.skep.compose.deploy.ServiceImage;
import io.skep.compose.deploy.ServiceSelection;
import io.skep.compose.deploy.StackBuilds;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.spec.StackModel;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Builds and pushes images when Compose would. A build leaves its tags on the manager, where a later {@code up} finds
 * them.
 */
final class ComposeBuilds {
    private static final int HIDDEN_LINES_MAX = 50;

    private final ComposeSession session;
    private final boolean quiet;
    private final StackBuilds builds;

    ComposeBuilds(ComposeSession session, boolean quiet, Diagnostics diagnostics) {
        this.session = session;
        this.quiet = quiet || session.isQuiet();
        this.builds = new StackBuilds(session.api(), this::docker, diagnostics, quiet ? _ -> {} : session::progress);
    }

    /** Returns Compose's name for the image of a service without the key {@code image}. */
    static String defaultName(String project, String key) {
        return (project + "-" + key).toLowerCase(Locale.ROOT);
    }

    /** Returns the images of the services that have a build, by the service's name. */
    Map<String, ServiceImage> provide(StackModel stack, StackBuilds.When when, PullPolicy pull)
            throws IOException, InterruptedException {
        Map<String, ServiceImage> images = new HashMap<>();
        for (StackModel.Service service : stack.services()) {
            if (service.build() == null) {
                continue;
            }
            String policy = pull.of(service.origin());
            boolean allowed = when != StackBuilds.When.NEVER;
            Optional<ServiceImage> image = when == StackBuilds.When.ALWAYS || (allowed && policy.equals("build"))
                    ? Optional.empty()
                    : available(service, policy);
            if (image.isEmpty() && allowed) {
                image = Optional.of(build(service, List.of()));
            } else if (image.isEmpty() && service.image().isEmpty()) {
                throw new IOException(
                        "the image of service " + service.name() + " has not been built; omit --no-build");
            }
            image.ifPresent(found -> images.put(service.name(), found));
        }
        return images;
    }

    private Optional<ServiceImage> available(StackModel.Service service, String policy) throws IOException {
        Optional<ServiceImage> built = kept(service, builds.tag(service));
        if (service.image().isEmpty()) {
            return built;
        }
        Optional<ServiceImage> named = kept(service, service.image());
        if (policy.equals("always") || (named.isEmpty() && !policy.equals("never"))) {
            String image = ServiceImage.familiar(service.image());
            try {

                named = Optional.of(ServiceImage.resolve(session.api(), image, session.login(image)));
            } catch (ApiStatusException e) {
                session.progress("The registry does not provide " + image + ": " + e.getMessage());
            }
        }
        if (named.isEmpty() || built.isEmpty()) {
            return named;
        }
        // A build sets both tags. The service is deployed under the first, which therefore also reflects a rollback.
        String digest = digest(named.get());
        return digest.equals(digest(built.get())) || digest.equals(lastBuild(service)) ? built : named;
    }

    /** Returns the digest of the service's last build on this manager; empty if there is none that the user may see. */
    private String lastBuild(StackModel.Service service) throws IOException {
        try {
            return session.api().get("/images/" + builds.tag(service) + "/json").text("Descriptor", "digest");
        } catch (ApiStatusException e) {
            return "";
        }
    }

    private Optional<ServiceImage> kept(StackModel.Service service, String image) throws IOException {
        return ServiceImage.kept(session.api(), session.name(), service.name(), image);
    }

    private static String digest(ServiceImage image) {
        return image.reference().substring(image.reference().indexOf('@') + 1);
    }

    ServiceImage build(StackModel.Service service, List<String> options) throws IOException, InterruptedException {
        if (session.dryRun()) {
            session.progress("Would build the image of service " + service.name());
            return new ServiceImage(builds.tag(service), List.of());
        }
        List<String> all = new ArrayList<>(options);
        String name = defaultName(session.name(), ServiceSelection.key(service));
        if (service.image().isEmpty() && ReferenceGrammar.isValid(name)) {
            // Scripts and other Dockerfiles refer to it.
            all.add("--tag=" + name);
        }
        return builds.build(service, all);
    }

    /** Pushes the built image of a service under the names that the files give it. */
    void push(StackModel.Service service, boolean ignoreFailures) throws IOException, InterruptedException {
        if (service.image().isEmpty()) {
            session.progress("Skipping service " + service.name() + ", which has no key image to push to");
            return;
        }
        List<String> tags = new ArrayList<>(List.of(service.image()));
        tags.addAll(service.origin().get("build").get("tags").texts());
        for (String tag : tags) {
            if (session.dryRun()) {
                session.progress("Would push " + tag);
            } else if (docker(List.of("push", "--", tag), Map.of(), "") != 0 && !ignoreFailures) {
                throw new IOException("failed to push " + tag + "; see the output above");
            }
        }
    }

    /** In quiet mode, a failure still shows the end of the output. */
    private int docker(List<String> arguments, Map<String, String> variables, String input)
            throws IOException, InterruptedException {
        CommandContext terminal = session.terminal();
        Deque<String> hidden = new ArrayDeque<>();
        Consumer<String> hide = line -> {
            hidden.add(line);
            if (hidden.size() > HIDDEN_LINES_MAX) {
                hidden.remove();
            }
        };
        int code = new DockerProcess(session.daemon(), terminal.environment(), quiet ? hide : terminal.err()::println)
                .run(arguments, variables, input);
        if (code != 0) {
            hidden.forEach(terminal.err()::println);
        }
        return code;
    }
}
