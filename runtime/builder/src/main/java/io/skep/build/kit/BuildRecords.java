package io.skep.build.kit;

import io.grpc.Status;
import io.skep.build.Planner;
import io.skep.build.Remote;
import io.skep.build.dockerfile.Check;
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
final class BuildRecords {
    private static final int TEXT_LENGTH_MAX = 2000;
    private static final int OPTIONS_MAX = 200;

    private BuildRecords() {}

    static BuildRecord begun(SolveRequest request, Instant now) {
        BuildRecord.Builder record =
                BuildRecord.newBuilder().setRef(request.getRef()).setCreatedAt(Times.of(now));
        request.getFrontendAttrsMap().forEach((name, value) -> {
            // The settings of caches may hold tokens.
            if (!name.equals("cache-imports") && record.getFrontendAttrsCount() < OPTIONS_MAX) {
                record.putFrontendAttrs(shown(name), redacted(name, value));
            }
        });
        return record.build();
    }

    /** Returns the value of a build option without anything that could log in. */
    static String redacted(String option, String value) {
        return isSecret(option) ? "xxxxx" : shown(value);
    }

    private static boolean isSecret(String option) {
        String name = option.substring(option.indexOf(':') + 1);
        return option.startsWith(KitOptions.BUILD_ARGUMENT) && (Check.namesSecret(name) || Planner.isProxy(name));
    }

    private static String shown(String text) {
        String clean = Remote.withoutLogins(text);
        return clean.substring(0, Math.min(clean.length(), TEXT_LENGTH_MAX));
    }

    static BuildRecord ended(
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
            Status.Code code = text.equals(Failures.CANCELED) ? Status.Code.CANCELLED : status.getCode();
            record.setError(
                    BuildRecord.Failure.newBuilder().setCode(code.value()).setMessage(shown(text)));
        }
        return record.build();
    }
}
