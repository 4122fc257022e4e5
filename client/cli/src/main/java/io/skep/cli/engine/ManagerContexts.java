package io.skep.cli.engine;

import io.skep.common.JsonView;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** Finds the docker contexts that {@code skep cluster apply} wrote for the managers of one cluster. */
public final class ManagerContexts {
    private static final String DESCRIPTION_PREFIX = "Skep cluster ";

    private ManagerContexts() {}

    /** Returns one context for each other manager of a client's cluster; none if it uses no such context. */
    public static List<String> otherThan(DaemonClient client) throws IOException {
        Process docker = new ProcessBuilder(client.docker(List.of("context", "ls", "--format", "{{json .}}")))
                .redirectError(Redirect.DISCARD)
                .start();
        List<JsonView> contexts = new ArrayList<>();
        try (var lines = docker.inputReader(StandardCharsets.UTF_8)) {
            for (String line : lines.lines().toList()) {
                contexts.add(JsonView.read(line.getBytes(StandardCharsets.UTF_8)));
            }
        }
        JsonView current = contexts.stream()
                .filter(each -> each.flag("Current"))
                .findFirst()
                .orElse(null);
        if (current == null || !current.text("Description").startsWith(DESCRIPTION_PREFIX)) {
            return List.of();
        }
        Set<String> endpoints = new HashSet<>(Set.of(current.text("DockerEndpoint")));
        List<String> others = new ArrayList<>();
        for (JsonView context : contexts) {
            if (context.text("Description").equals(current.text("Description"))
                    && endpoints.add(context.text("DockerEndpoint"))) {
                others.add(context.text("Name"));
            }
        }
        return others;
    }
}
