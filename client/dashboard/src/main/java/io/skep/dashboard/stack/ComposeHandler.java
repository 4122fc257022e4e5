package io.skep.dashboard.stack;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.apitypes.access.AccessRoutes;
import io.skep.apitypes.access.OwnAccess;
import io.skep.apitypes.json.JsonDecoder;
import io.skep.apitypes.json.JsonEncoder;
import io.skep.apitypes.stack.StackFiles;
import io.skep.apitypes.stack.StoredSource;
import io.skep.common.Digests;
import io.skep.common.json.JsonView;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.deploy.StackChange;
import io.skep.compose.deploy.StackDeployer;
import io.skep.compose.deploy.StackPlan;
import io.skep.compose.edit.StackEdit;
import io.skep.compose.export.StackExporter;
import io.skep.compose.file.ComposeException;
import io.skep.compose.file.ComposeLoader;
import io.skep.compose.file.Diagnostic;
import io.skep.compose.file.Diagnostics;
import io.skep.http.EngineConnection;
import io.skep.http.JsonText;
import java.io.IOException;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Serves the stack editor's requests, through the public API and with the user's permissions. A Compose file from the
 * browser can read only the files that came with it, never this host's files or environment.
 *
 * <p>{@code open} takes a {@code Name}. The others take a {@link StackEdit.Request}, and are denied before its files
 * are parsed unless the user may deploy the stack. {@code check} reports only the errors in the files. {@code deploy}
 * also needs the {@code Fingerprint} of a plan, and changes nothing if the diff has changed since.
 */
public final class ComposeHandler {
    /** The operations, which are the last part of the path. */
    public static final Set<String> OPERATIONS = Set.of("open", "check", "plan", "deploy");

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
        try (StackApi api = new StackApi(dialer)) {
            Map<String, ?> response = switch (operation) {
                case "open" -> open(api, request.text("Name"));
                case "check" -> check(api, authorized(api, request));
                default ->
                    planOrDeploy(
                            api,
                            authorized(api, request),
                            operation.equals("deploy") ? request.text("Fingerprint") : "");
            };
            return JsonText.compact(response).getBytes(UTF_8);
        }
    }

    private static Map<String, ?> open(StackApi api, String stack) throws IOException {
        StoredSource stored = api.source(stack);
        StackFiles files = StackEdit.editableFiles(stored);
        StoredSource source = stored != null && files != null
                ? stored
                : new StoredSource(0, StackExporter.export(api, stack), List.of(), List.of(), List.of());
        return Map.of("Source", JsonEncoder.object(source), "Generated", files == null);
    }

    /** The daemon would deny the deployment anyway, but only after this process has spent its time on the files. */
    private static StackEdit.Request authorized(StackApi api, JsonView request) throws IOException {
        String stack = request.text("Name");
        if (!ComposeLoader.isValidName(stack)) {
            throw new IOException(ComposeLoader.invalidName(stack));
        }
        // Docker Engine has no roles, and lacks the route.
        OwnAccess access =
                api.findOrEmpty(AccessRoutes.SELF.at().withQuery(new OwnAccess.Query("stack deploy " + stack)));
        if (Boolean.FALSE.equals(access.allowed())) {
            throw new IOException(access.reason() + "; deploying stack " + stack + " requires its operator role");
        }
        return JsonDecoder.read(StackEdit.Request.class, request);
    }

    private static Map<String, ?> check(StackApi api, StackEdit.Request request) throws IOException {
        return Map.of(
                "Diagnostics",
                StackEdit.check(api, request).stream()
                        .map(ComposeHandler::toJson)
                        .toList());
    }

    /** @param confirmedFingerprint that of the plan to deploy; empty to only plan */
    private static Map<String, ?> planOrDeploy(StackApi api, StackEdit.Request request, String confirmedFingerprint)
            throws IOException {
        Diagnostics diagnostics = new Diagnostics();
        try (StackEdit edit = new StackEdit(api, request, diagnostics)) {
            StackPlan plan = edit.plan();
            String fingerprint = HexFormat.of()
                    .formatHex(Digests.sha256()
                            .digest((plan.changes() + " " + edit.replacesNewerFiles()).getBytes(UTF_8)));
            boolean confirmed = fingerprint.equals(confirmedFingerprint);
            if (confirmed) {
                new StackDeployer(api, _ -> {}).apply(plan);
            }
            return response(plan, fingerprint, confirmed, diagnostics.all());
        } catch (ComposeException e) {
            return response(null, "", false, e.diagnostics());
        }
    }

    private static Map<String, ?> response(
            @Nullable StackPlan plan, String fingerprint, boolean deployed, List<Diagnostic> diagnostics) {
        List<StackChange> changes = plan == null ? List.of() : plan.changes();
        return Map.of(
                "Valid",
                plan != null,
                "Deployed",
                deployed,
                "FilesChanged",
                plan != null && plan.source() != null && plan.source().changed(),
                "Fingerprint",
                fingerprint,
                "Changes",
                changes.stream().map(ComposeHandler::toJson).toList(),
                "Diagnostics",
                diagnostics.stream().map(ComposeHandler::toJson).toList());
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
