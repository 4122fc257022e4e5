package io.skep.http;

import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.joining;
import static java.util.stream.Collectors.mapping;

import io.skep.apitypes.cluster.ClusterRoutes;
import io.skep.apitypes.cluster.PendingChange;
import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;

/** Waits until the nodes have applied a cluster setting that a request has just changed. */
public final class PendingSettings {
    /** Longer than the manager waits for a quorum and then for the nodes. */
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    private PendingSettings() {}

    /**
     * Returns a warning for each reason why the change may not be in effect somewhere. It does not fail, because the
     * change is stored, and the nodes apply it when they can.
     *
     * @param setting {@code access}, {@code address}, {@code keys}, {@code proxy} or {@code registry}
     */
    public static List<String> await(ApiClient api, String setting) {
        try {
            PendingChange response =
                    api.call(ClusterRoutes.PENDING.at(setting), request -> request.withTimeout(TIMEOUT));
            return Stream.concat(
                            byReason(response.pending(), PendingChange.Node::reason, PendingChange.Node::node)
                                    .map(text -> "the change is pending on " + text),
                            byReason(
                                            response.certificates(),
                                            PendingChange.Certificate::reason,
                                            PendingChange.Certificate::name)
                                    .map(text ->
                                            "a certificate is pending for " + text + "; see \"skep proxy status\""))
                    .toList();
        } catch (IOException e) {
            return List.of("the change is stored, but waiting for the nodes failed: " + e.getMessage());
        }
    }

    private static <T> Stream<String> byReason(List<T> pending, Function<T, String> reason, Function<T, String> name) {
        return pending.stream()
                .collect(groupingBy(reason, LinkedHashMap::new, mapping(name, joining(", "))))
                .entrySet()
                .stream()
                .map(each -> each.getValue() + ": " + each.getKey());
    }
}
