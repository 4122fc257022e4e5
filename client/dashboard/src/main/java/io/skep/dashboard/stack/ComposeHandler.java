package io.skep.dashboard.stack;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.common.Digests;
import io.skep.common.JsonView;
import io.skep.compose.PastedStack;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.deploy.StackChange;
import io.skep.compose.deploy.StackDiff;
import io.skep.compose.file.ComposeException;
import io.skep.compose.file.Diagnostic;
import io.skep.http.EngineConnection;
import io.skep.http.JsonText;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Serves the stack editor's requests, through the public API and with the user's permissions. A Compose file from the
 * browser can read only the files that came with it, never this host's files or environment.
 *
 * <p>Requests have {@code Name}; {@code plan} and {@code deploy} also {@code Text}, {@code Files} (Base64 by name),
 * {@code Prune}, {@code PinDirectories} and {@code IgnoredKeys}. {@code deploy} needs the {@code Fingerprint} of a
 * plan, and changes nothing if the diff has changed since.
 */
public final class ComposeHandler {
    /** The operations, which are the last part of the path. */
    public static final Set<String> OPERATIONS = Set.of("export", "plan", "deploy");

    private final EngineConnection.Dialer dialer;

    public ComposeHandler(EngineConnection.Dialer dialer) {
        this.dialer = dialer;
    }

    /**
     * Returns the JSON response to a JSON request.
     *
     * @throws IOException if the request is invalid, or the daemon rejects it or is unreachable
     */
    public byte[] handle(String operation, byte[] body) throws IOException {
        JsonView request = JsonView.read(body);
        Map<String, ?> response = operation.equals("export")
                ? export(request.text("Name"))
                : planOrDeploy(request, operation.equals("deploy"));
        return JsonText.compact(response).getBytes(UTF_8);
    }

    private Map<String, ?> export(String stack) throws IOException {
        String text;
        try (StackApi api = new StackApi(dialer)) {
            text = StackExporter.export(
                    stack, api.get("/services").list(), api.get("/networks").list());
        }
        if (text.isEmpty()) {
            throw new IOException("stack " + stack + " not found");
        }
        return Map.of("Text", text, "Warnings", losses(stack, text));
    }

    /**
     * Lists the service settings that Compose cannot express, by comparing the exported file with the deployed stack.
     */
    private List<String> losses(String stack, String text) {
        List<String> warnings = new ArrayList<>();
        try {
            for (StackChange change : new PastedStack(stack, text, Map.of(), Map.of(), Set.of(), false, true)
                    .diff(dialer)
                    .changes()) {
                if (change.action() != StackChange.Action.UNCHANGED) {
                    String fields = change.fields().stream()
                            .map(StackChange.Field::path)
                            .collect(Collectors.joining(", "));
                    warnings.add("even without edits, this file would " + lowerCase(change.action()) + " "
                            + change.kind() + " " + change.name() + (fields.isEmpty() ? "" : ": " + fields));
                }
            }
        } catch (IOException e) {
            warnings.add("failed to compare this file with the stack: " + e.getMessage());
        }
        return warnings;
    }

    private Map<String, ?> planOrDeploy(JsonView request, boolean deploy) throws IOException {
        PastedStack stack = new PastedStack(
                request.text("Name"),
                request.text("Text"),
                Map.of(),
                files(request),
                request.list("IgnoredKeys").stream().map(JsonView::text).collect(Collectors.toSet()),
                request.flag("PinDirectories"),
                request.flag("Prune"));
        try {
            StackDiff diff = stack.diff(dialer);
            boolean confirmed = deploy && fingerprint(diff.changes()).equals(request.text("Fingerprint"));
            StackDiff result = confirmed ? stack.deploy(dialer) : diff;
            return plan(true, confirmed, result.changes(), result.notes());
        } catch (ComposeException e) {
            return plan(false, false, List.of(), e.diagnostics());
        }
    }

    private static Map<String, byte[]> files(JsonView request) throws IOException {
        Map<String, byte[]> files = new HashMap<>();
        for (Map.Entry<String, String> file : request.texts("Files").entrySet()) {
            try {
                files.put(file.getKey(), Base64.getDecoder().decode(file.getValue()));
            } catch (IllegalArgumentException e) {
                throw new IOException("invalid content of " + file.getKey() + ": expected Base64", e);
            }
        }
        return files;
    }

    private static String fingerprint(List<StackChange> changes) {
        return HexFormat.of()
                .formatHex(Digests.sha256().digest(changes.toString().getBytes(UTF_8)));
    }

    private static Map<String, ?> plan(
            boolean valid, boolean deployed, List<StackChange> changes, List<Diagnostic> diagnostics) {
        return Map.of(
                "Valid", valid,
                "Deployed", deployed,
                "Fingerprint", fingerprint(changes),
                "Changes", changes.stream().map(ComposeHandler::toJson).toList(),
                "Diagnostics", diagnostics.stream().map(ComposeHandler::toJson).toList());
    }

    private static Map<String, ?> toJson(StackChange change) {
        List<Map<String, String>> fields = change.fields().stream()
                .map(field -> Map.of("Path", field.path(), "Before", field.before(), "After", field.after()))
                .toList();
        return Map.of(
                "Kind", change.kind(),
                "Name", change.name(),
                "Action", lowerCase(change.action()),
                "Fields", fields,
                "RestartedTasks", change.restartedTasks());
    }

    private static Map<String, ?> toJson(Diagnostic diagnostic) {
        return Map.of(
                "Severity", lowerCase(diagnostic.severity()),
                "Location", diagnostic.location(),
                "Key", diagnostic.key(),
                "Message", diagnostic.message());
    }

    private static String lowerCase(Enum<?> constant) {
        return constant.name().toLowerCase(Locale.ROOT);
    }
}
