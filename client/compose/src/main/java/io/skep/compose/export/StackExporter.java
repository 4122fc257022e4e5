package io.skep.compose.export;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.apitypes.stack.StackFiles;
import io.skep.common.json.JsonView;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.file.SourceFiles;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Generates the files of a stack that has no stored ones, from its running services. */
public final class StackExporter {
    private StackExporter() {}

    public static StackFiles export(StackApi api, String stack) throws IOException {
        List<JsonView> services = api.list("services", stack);
        if (services.isEmpty()) {
            throw new IOException("stack " + stack + " not found; see skep stack ls");
        }
        return export(stack, services, api.list("/networks"));
    }

    /**
     * Returns a Compose file, a {@code .env} with the variables that look like credentials, and seccomp profiles.
     *
     * @param services the stack's, as {@code GET /services} lists them
     * @param networks the response of {@code GET /networks}
     */
    static StackFiles export(String stack, List<JsonView> services, List<JsonView> networks) {
        StackDeclarations declarations = new StackDeclarations(stack, networks);
        Map<String, ComposeMapping> exported = new TreeMap<>();
        for (JsonView service : services) {
            ServiceExporter exporter = new ServiceExporter(declarations, service.at("Spec"));
            exported.put(exporter.key(), exporter.export());
        }
        ComposeMapping file = new ComposeMapping().put("services", exported);
        declarations.addTo(file);
        List<StackFiles.File> files = new ArrayList<>();
        files.add(SourceFiles.file(
                "compose.yaml",
                StackFiles.Kind.COMPOSE,
                new StackComposeFile(file.toMap(), List.of()).yaml().getBytes(UTF_8)));
        if (!declarations.variables().isEmpty()) {
            files.add(SourceFiles.file(
                    ".env", StackFiles.Kind.VARIABLES, SourceFiles.formatVariables(declarations.variables())));
        }
        files.addAll(declarations.files());
        return new StackFiles(
                StackFiles.Origin.NONE, files, List.of("compose.yaml"), List.of(), List.of(), List.of(), List.of());
    }
}
