package io.skep.e2e.stack;

import io.skep.common.json.JsonView;
import io.skep.http.JsonText;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A Compose project whose images are replaced by busybox. What concerns mounts, names and ports stays. Lab hosts share
 * this machine's kernel and files, so privileges, devices and ulimits are removed, and no bind mount can write outside
 * the lab.
 *
 * @param model the output of {@code docker compose config}
 */
record StandInProject(JsonView model) {
    /** A tmpfs on each host, to which absolute sources are moved. */
    static final String PRIVATE_DIRECTORY = "/srv";

    private static final Pattern SYSTEM_PATH = Pattern.compile("/($|(etc|dev|proc|sys|run|var/run|lib|usr)(/|$))");
    private static final int PROBE_PORT_MIN = 21000;

    /** Returns the services that keep running. */
    List<String> runningServices() {
        return model.fields("services").keySet().stream()
                .filter(key -> !isAwaited(key, "service_completed_successfully"))
                .sorted()
                .toList();
    }

    private boolean isAwaited(String key, String condition) {
        return model.fields("services").values().stream()
                .anyMatch(other ->
                        new JsonView(other).text("depends_on", key, "condition").equals(condition));
    }

    /** Each service listens on its own port, which shows the service that a name resolves to. */
    private int probePort(String key) {
        return PROBE_PORT_MIN + List.copyOf(model.fields("services").keySet()).indexOf(key);
    }

    /**
     * Returns the file that overrides the project's own.
     *
     * @param exists whether all hosts have a path
     */
    String override(Path directory, Predicate<String> exists) {
        StringBuilder yaml = new StringBuilder("services:\n");
        List<String> running = runningServices();
        for (String key : model.fields("services").keySet()) {
            JsonView service = model.at("services", key);
            String servers = Stream.concat(
                            Stream.of((long) probePort(key)),
                            service.list("ports").stream()
                                    .filter(port -> port.text("protocol").equals("tcp"))
                                    .map(port -> port.number("target")))
                    .map(port -> "httpd -h /bin -p " + port + "; ")
                    .distinct()
                    .collect(Collectors.joining());
            String script = running.contains(key) ? servers + "trap 'exit 0' TERM; sleep 3600 & wait" : "true";
            yaml.append("""
                    %s:
                      image: bb:1
                      pull_policy: never
                      build: !reset null
                      platform: !reset null
                      privileged: !reset null
                      cap_add: !reset null
                      devices: !reset null
                      ulimits: !reset null
                      entrypoint: %s
                      command: !reset null
                      user: "%s"
                      stop_signal: SIGTERM
                      healthcheck: !override %s
                      volumes: %s
                    """.formatted(
                            key,
                            JsonText.compact(List.of("/bin/sh", "-c", script)),
                            service.text("user").matches("[0-9:]+") ? service.text("user") : "0",
                            isAwaited(key, "service_healthy")
                                    ? "{test: [CMD, 'true'], interval: 1h, start_period: 1h, start_interval: 1s}"
                                    : "{disable: true}",
                            JsonText.compact(confinedBinds(service, directory, exists)))
                    .indent(2));
        }
        model.fields("volumes").keySet().stream()
                .filter(key -> !model.fields("volumes", key, "driver_opts").isEmpty())
                .map(key -> "  " + key + ": {driver_opts: !reset null}\n")
                .reduce(String::concat)
                .ifPresent(volumes -> yaml.append("volumes:\n").append(volumes));
        return yaml.toString();
    }

    /** Docker creates a missing source, so only a system path that exists stays, and it becomes read-only. */
    private static List<String> confinedBinds(JsonView service, Path directory, Predicate<String> exists) {
        List<String> binds = new ArrayList<>();
        for (JsonView mount : service.list("volumes")) {
            String source = mount.text("source");
            if (mount.text("type").equals("bind") && !Path.of(source).startsWith(directory)) {
                boolean stays = isSystemPath(mount) && exists.test(source);
                binds.add((stays ? source : PRIVATE_DIRECTORY + source) + ":" + mount.text("target")
                        + (stays || mount.flag("read_only") ? ":ro" : ""));
            }
        }
        return binds;
    }

    private static boolean isSystemPath(JsonView mount) {
        return SYSTEM_PATH.matcher(mount.text("source")).lookingAt();
    }

    /** Returns the system paths that services mount, which a real host would have. */
    List<String> systemPaths() {
        return model.fields("services").keySet().stream()
                .flatMap(key -> model.list("services", key, "volumes").stream())
                .filter(StandInProject::isSystemPath)
                .map(mount -> mount.text("source"))
                .distinct()
                .toList();
    }

    /** Returns the names of the networks or volumes that must exist beforehand. */
    List<String> external(String kind) {
        return model.fields(kind).keySet().stream()
                .filter(key -> model.flag(kind, key, "external"))
                .map(key -> model.text(kind, key, "name"))
                .toList();
    }

    /** Returns the targets of a service's mounts, apart from the host's own files. */
    List<String> targets(String key) {
        return model.list("services", key, "volumes").stream()
                .filter(mount -> !isSystemPath(mount))
                .map(mount -> mount.text("target").replaceFirst("/+$", ""))
                .sorted()
                .toList();
    }

    /** Returns every name by which a service could be reached, as {@code NAME:PORT} with that service's own port. */
    List<String> names() {
        Set<String> all = new TreeSet<>();
        for (String key : runningServices()) {
            JsonView service = model.at("services", key);
            List<String> names =
                    new ArrayList<>(List.of(key, service.text("container_name"), service.text("hostname")));
            for (Object network : service.fields("networks").values()) {
                JsonView attachment = new JsonView(network);
                attachment.list("aliases").forEach(alias -> names.add(alias.text()));
                names.add(attachment.text("ipv4_address"));
            }
            names.stream().filter(name -> !name.isEmpty()).forEach(name -> all.add(name + ":" + probePort(key)));
            for (JsonView link : service.list("links")) {
                String[] parts = link.text().split(":", 2);
                all.add(parts[parts.length - 1] + ":" + probePort(parts[0]));
            }
        }
        return List.copyOf(all);
    }

    /** Returns the published TCP ports. */
    List<String> ports() {
        return runningServices().stream()
                .flatMap(key -> model.list("services", key, "ports").stream())
                .filter(port -> port.text("protocol").equals("tcp")
                        && port.text("published").matches("[0-9]+"))
                .map(port -> port.text("published"))
                .distinct()
                .toList();
    }
}
