package io.skep.compose.adopt;

import io.skep.common.json.JsonView;
import io.skep.http.DockerSnapshot;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;

/**
 * The containers of one Compose service.
 *
 * @param containers in the order of the slots that they get: running ones first, then by their number
 * @param settings Docker's {@code daemon.json}, whose defaults appear in each container
 */
record ObservedService(DockerSnapshot docker, JsonView settings, List<JsonView> containers) {
    /** Running containers first, and among those the newest. */
    static final Comparator<JsonView> BY_RELEVANCE = Comparator.comparing(DockerSnapshot::isRunning)
            .thenComparing(container -> container.text("Created"))
            .reversed();

    /** Groups a project's containers by the key of their service. */
    static Map<String, ObservedService> of(DockerSnapshot docker, JsonView settings, List<JsonView> containers) {
        Map<String, List<JsonView>> groups = new TreeMap<>();
        for (JsonView container : containers.stream().sorted(BY_RELEVANCE).toList()) {
            List<JsonView> group = groups.computeIfAbsent(DockerSnapshot.service(container), _ -> new ArrayList<>());
            // An interrupted "up" leaves a second container with the same number.
            if (DockerSnapshot.isRunning(container)
                    || group.stream().noneMatch(other -> number(other) == number(container))) {
                group.add(container);
            }
        }
        Map<String, ObservedService> services = new TreeMap<>();
        groups.forEach((key, group) -> {
            group.sort(Comparator.comparing(DockerSnapshot::isRunning)
                    .reversed()
                    .thenComparingInt(ObservedService::number));
            services.put(key, new ObservedService(docker, settings, group));
        });
        return services;
    }

    private static int number(JsonView container) {
        String number = DockerSnapshot.label(container, "com.docker.compose.container-number");
        return number.matches("[0-9]{1,9}") ? Integer.parseInt(number) : 1;
    }

    /** Returns the name of a container's service in the cluster. */
    static String nameOf(JsonView container) {
        return DockerSnapshot.project(container) + "_"
                + DockerSnapshot.service(container).replace('.', '-');
    }

    /** Returns the container whose settings all replicas get. */
    JsonView container() {
        return Collections.min(containers, BY_RELEVANCE);
    }

    String project() {
        return DockerSnapshot.project(container());
    }

    String key() {
        return DockerSnapshot.service(container());
    }

    String name() {
        return nameOf(container());
    }

    JsonView config() {
        return container().at("Config");
    }

    JsonView hostConfig() {
        return container().at("HostConfig");
    }

    /** Empty if Docker has only the container's files left. */
    JsonView image() {
        return docker.image(container().text("Image"));
    }

    boolean runs() {
        return DockerSnapshot.isRunning(container());
    }

    boolean isRestarting() {
        return containers.stream().anyMatch(container -> container.flag("State", "Restarting"));
    }

    boolean isUnhealthy() {
        return runs()
                && !isRestarting()
                && !container().flag("State", "Paused")
                && container().text("State", "Health", "Status").equals("unhealthy");
    }

    long replicas() {
        return runs() ? containers.stream().filter(DockerSnapshot::isRunning).count() : containers.size();
    }

    /** Returns whether a name is one that Compose gives to the service's containers. */
    boolean isGeneratedName(String name) {
        return name.matches("([0-9a-f]{12}_)?" + Pattern.quote(project()) + "[-_]" + Pattern.quote(key())
                + "[-_][0-9]+(_[0-9a-f]{12})?");
    }

    /** Returns whether the host runs the image without emulation, so that its platform may restrict the placement. */
    boolean isNative() {
        return docker.info()
                .text("Architecture")
                .replace("x86_64", "amd64")
                .replace("aarch64", "arm64")
                .equals(image().text("Architecture"));
    }

    /** Returns the variables of a container's or an image's configuration. */
    static Map<String, String> environment(JsonView config) {
        Map<String, String> variables = new TreeMap<>();
        for (String variable : config.strings("Env")) {
            String[] parts = variable.split("=", 2);
            if (parts.length == 2) {
                variables.put(parts[0], parts[1]);
            }
        }
        return variables;
    }
}
