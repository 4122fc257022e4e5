package io.skep.builder.buildkit.history;

import io.grpc.Status;
import io.skep.builder.buildkit.frontend.BuildKitErrors;
import io.skep.builder.buildkit.frontend.FrontendOptions;
import io.skep.builder.dockerfile.DockerfileLinter;
import io.skep.builder.plan.Planner;
import io.skep.builder.plan.RemoteUrl;
import io.skep.buildkit.control.BuildRecord;
import io.skep.buildkit.control.SolveRequest;
import io.skep.buildkit.control.StatusResponse;
import io.skep.buildkit.control.Vertex;
import io.skep.common.Times;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Creates build history records, with credentials redacted. */
public final class BuildRecords {
    private static final int TEXT_LENGTH_MAX = 2000;
    private static final int OPTIONS_MAX = 200;

    private BuildRecords() {}

    public static BuildRecord started(SolveRequest request, Instant now) {
        BuildRecord.Builder record =
                BuildRecord.newBuilder().setRef(request.getRef()).setCreatedAt(Times.of(now));
        request.getFrontendAttrsMap().forEach((name, value) -> {
            // The settings of caches may hold tokens.
            if (!name.equals("cache-imports") && record.getFrontendAttrsCount() < OPTIONS_MAX) {
                record.putFrontendAttrs(sanitize(name), redacted(name, value));
            }
        });
        return record.build();
    }

    /** Returns a build option's value with credentials redacted. */
    public static String redacted(String option, String value) {
        return isSecret(option) ? "xxxxx" : sanitize(value);
    }

    private static boolean isSecret(String option) {
        String name = option.substring(option.indexOf(':') + 1);
        return option.startsWith(FrontendOptions.BUILD_ARGUMENT)
                && (DockerfileLinter.isSecretName(name) || Planner.isProxy(name));
    }

    private static String sanitize(String text) {
        String clean = RemoteUrl.redactCredentials(text);
        return clean.substring(0, Math.min(clean.length(), TEXT_LENGTH_MAX));
    }

    public static BuildRecord completed(
            BuildRecord begun,
            List<StatusResponse> progress,
            @Nullable Map<String, String> answer,
            @Nullable Throwable failure,
            Instant now) {
        Map<String, Vertex> steps = new HashMap<>();
        progress.forEach(each -> each.getVertexesList().forEach(step -> steps.put(step.getDigest(), step)));
        BuildRecord.Builder record = begun.toBuilder()
                .setCompletedAt(Times.of(now))
                .putAllExporterResponse(answer == null ? Map.of() : answer)
                .setTotalSteps(steps.size())
                .setCachedSteps(
                        (int) steps.values().stream().filter(Vertex::getCached).count())
                .setCompletedSteps((int)
                        steps.values().stream().filter(Vertex::hasCompleted).count())
                .setWarnings(progress.stream()
                        .mapToInt(StatusResponse::getWarningsCount)
                        .sum());
        if (failure != null) {
            Status status = Status.fromThrowable(failure);
            String text = String.valueOf(status.getDescription());
            Status.Code code = text.equals(BuildKitErrors.CANCELED) ? Status.Code.CANCELLED : status.getCode();
            record.setError(
                    BuildRecord.Failure.newBuilder().setCode(code.value()).setMessage(sanitize(text)));
        }
        return record.build();
    }
}
