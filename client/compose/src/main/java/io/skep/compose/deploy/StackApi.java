package io.skep.compose.deploy;

import io.skep.apitypes.ErrorCode;
import io.skep.apitypes.ErrorResponse;
import io.skep.apitypes.balance.AppVerdict;
import io.skep.apitypes.balance.BalanceRoutes;
import io.skep.apitypes.stack.DeploymentRoutes;
import io.skep.apitypes.stack.StackCheckRequest;
import io.skep.apitypes.stack.StackDeployment;
import io.skep.apitypes.stack.StackRoutes;
import io.skep.apitypes.stack.StoredSource;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import io.skep.http.EngineConnection;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The API client of {@code skep stack}. It reuses its connection, because a new one may need a TLS or ssh handshake.
 */
public final class StackApi extends ApiClient {
    private static final int UPDATE_ATTEMPTS_MAX = 10;

    /** A connection may have been closed unnoticed during a longer pause, such as a build. */
    private static final Duration IDLE_MAX = Duration.ofSeconds(5);

    public StackApi(EngineConnection.Dialer dialer) {
        super(
                dialer,
                new Limits(128 << 20, Duration.ofMinutes(3), IDLE_MAX),
                (_, status, error) -> rejection(status, error));
    }

    /** Returns the services, tasks, networks, secrets or configs of a stack. */
    public List<JsonView> list(String kind, String stack) throws IOException {
        return list("/" + kind + ApiRequest.filters(Map.of("label", List.of(StackLabels.NAMESPACE + "=" + stack))));
    }

    /** Returns the deployments of a stack, newest first; none if the caller may not read them. */
    public List<StackDeployment> deployments(String stack) throws IOException {
        try {
            return call(DeploymentRoutes.LIST.at().withQuery(new StackDeployment.ListQuery(stack)));
        } catch (ApiStatusException e) {
            if (isUnsupported(e)) {
                return List.of();
            }
            throw e;
        }
    }

    /** Returns a stack's stored files, or null if the caller may not read them. */
    public @Nullable StoredSource source(String stack) throws IOException {
        try {
            return find(DeploymentRoutes.SOURCE.at(stack).withQuery(new StoredSource.Query("")));
        } catch (ApiStatusException e) {
            if (isUnsupported(e)) {
                return null;
            }
            throw e;
        }
    }

    /** Returns the verdicts of all stacks, by name; none if they are unavailable. */
    public Map<String, AppVerdict> verdicts() throws IOException {
        try {
            return call(BalanceRoutes.VERDICTS.at()).stream()
                    .filter(AppVerdict::stack)
                    .collect(Collectors.toMap(AppVerdict::app, app -> app));
        } catch (ApiStatusException e) {
            if (isUnsupported(e) || e.status() == 404) {
                return Map.of();
            }
            throw e;
        }
    }

    /** A Docker Engine lacks the endpoint, or the caller lacks the role for it. */
    static boolean isUnsupported(ApiStatusException e) {
        return e.status() == 501 || e.status() == 403;
    }

    /** Asks the user if requests for restricted names and paths would go to other routes without these services. */
    public void confirmRemoval(List<JsonView> services) throws IOException {
        List<String> routed = services.stream()
                .filter(service -> service.has("Spec", "Labels", SkepLabel.PROXY_HOST.key()))
                .map(service -> service.text("Spec", "Name"))
                .toList();
        if (routed.isEmpty()) {
            return;
        }
        StackCheckRequest removal =
                new StackCheckRequest(routed, List.of(), List.of(), List.of(), List.of(), List.of());
        try {
            confirmWidenings(call(StackRoutes.CHECK.at().withBody(removal)).widenings());
        } catch (ApiStatusException e) {
            if (!isUnsupported(e)) {
                throw e;
            }
        }
    }

    StackDeployment cancel(String stack, boolean abandon) throws IOException {
        return call(DeploymentRoutes.CANCEL.at(stack).withQuery(new StackDeployment.CancelQuery(abandon)));
    }

    TaskEvents followTasks(List<JsonView> services) throws IOException {
        return new TaskEvents(
                this::connect,
                services.stream().map(service -> service.text("ID")).toList());
    }

    public JsonView update(String path, Map<String, ?> spec, String registryAuth) throws IOException {
        return update(path, "", spec, registryAuth);
    }

    /** Retries on version conflicts, because the cluster also changes objects, for example during an earlier update. */
    public JsonView update(String path, String query, Map<String, ?> spec, String registryAuth) throws IOException {
        for (int attempt = 1; ; attempt++) {
            long version = get(path).number("Version", "Index");
            try {
                return send(ApiRequest.post(path + "/update?version=" + version + query, spec)
                        .withRegistryAuth(registryAuth));
            } catch (ApiStatusException e) {
                if (attempt == UPDATE_ATTEMPTS_MAX || e.code() != ErrorCode.VERSION_CONFLICT) {
                    throw e;
                }
            }
        }
    }

    private static ApiStatusException rejection(int status, ErrorResponse error) {
        String message = error.message();
        if (error.codeFor(status) == ErrorCode.UNKNOWN_ROUTE) {
            // Not 404, which callers take for a missing object.
            return new ApiStatusException(
                    501,
                    "the daemon does not support skep stack: it is not Skep; connect to a Skep manager, or use docker stack deploy");
        }
        if (status == 413) {
            return new ApiStatusException(status, "the stack is too large: " + message + "; split the stack");
        }
        return new ApiStatusException(
                status, message.isEmpty() ? "the daemon responded with status " + status : message);
    }
}
