package io.skep.provision.leave;

import io.skep.common.json.JsonView;
import io.skep.compose.export.StackComposeFile;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * Docker Compose as it is installed on a host.
 *
 * @param kind how {@code leave.sh} starts it; empty if it is missing
 * @param onSkep whether it uses Skep's engine, and not Docker's
 */
record ComposeProgram(LeavingHost host, String kind, String version, boolean onSkep) {
    static ComposeProgram find(LeavingHost host, boolean onSkep) throws IOException {
        String[] found = (host.call("find_compose", Map.of("DIRECTORY", "/", "ON_SKEP", "")) + " ").split(" ", 2);
        return new ComposeProgram(host, found[0], found[1].strip(), onSkep);
    }

    boolean isVersion1() {
        return version.startsWith("1.");
    }

    /** Returns the command that the owner types. */
    String command() {
        return kind.equals("standalone") ? "docker-compose" : "docker compose";
    }

    /** Returns the name of an image that the files build without naming it. */
    String builtImage(String project, String service) {
        return (project + (isBefore28() ? "_" : "-") + service).toLowerCase(Locale.ROOT);
    }

    private boolean isBefore28() {
        return version.matches("(1|2\\.[0-7])\\..*");
    }

    String yaml(JsonView document) {
        Map<String, Object> keys = new LinkedHashMap<>();
        document.fields().forEach((key, value) -> {
            if (value != null && !(isVersion1() && key.equals("name"))) {
                keys.put(key, value);
            }
        });
        return new StackComposeFile(keys, List.of()).yaml();
    }

    /** Runs {@code up} for services, with the images that the host has. Returns its error, or an empty string. */
    String up(ComposeHome home, List<String> files, List<String> options, List<String> services) throws IOException {
        List<String> arguments = new ArrayList<>(files);
        arguments.addAll(List.of("up", "--no-build"));
        arguments.addAll(isBefore28() ? List.of() : List.of("--pull", "missing"));
        arguments.addAll(options);
        arguments.addAll(services);
        return services.isEmpty() ? "" : run(home, arguments);
    }

    /** Returns the command's error, or an empty string. */
    String run(ComposeHome home, List<String> arguments) throws IOException {
        List<String> all = new ArrayList<>(List.of("-p", home.project(), "--project-directory", home.directory()));
        all.addAll(arguments);
        return host.call(
                "compose",
                home,
                Map.of("PROGRAM", kind, "ON_SKEP", onSkep ? "yes" : "", "ARGUMENTS", String.join("\n", all)));
    }
}
