package io.skep.api.status;

import io.skep.api.http.Router;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.json.JsonEnums;
import io.skep.apitypes.status.AcknowledgementRemoval;
import io.skep.apitypes.status.AcknowledgementRequest;
import io.skep.apitypes.status.AcknowledgementSummary;
import io.skep.apitypes.status.StatusRoutes;
import io.skep.common.Times;
import io.skep.control.access.AcknowledgementPolicy;
import io.skep.control.access.AuthorizedView;
import io.skep.control.access.CallerPermissions;
import io.skep.control.status.explain.Acknowledgements;
import io.skep.control.status.explain.FindingSubjects;
import io.skep.manager.ClusterAccess;
import io.skep.operations.ClusterProvider;
import io.skep.store.ClusterState;
import io.skep.wire.Acknowledgement;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * {@code /skep/acknowledgements}: turns a code and a name into acknowledgements of the findings that the caller sees.
 */
public final class AcknowledgementEndpoints {
    private static final Duration DURATION_MAX = Duration.ofDays(365);

    private final ClusterProvider whole;
    private final ClusterProvider authorized;
    private final StatusEndpoints status;
    private final Supplier<CallerPermissions> permissions;

    /** @param authorized sends commands in the caller's name */
    public AcknowledgementEndpoints(
            ClusterProvider whole,
            ClusterProvider authorized,
            StatusEndpoints status,
            Supplier<CallerPermissions> permissions) {
        this.whole = whole;
        this.authorized = authorized;
        this.status = status;
        this.permissions = permissions;
    }

    public void addTo(Router router) {
        router.add(
                StatusRoutes.ACKNOWLEDGEMENTS,
                _ -> summaries(visible(whole.cluster().read())));
        router.add(StatusRoutes.ACKNOWLEDGE, call -> add(call.body()));
        router.add(StatusRoutes.UNACKNOWLEDGE, call -> remove(call.body()));
    }

    private Stream<Acknowledgement> visible(ClusterState state) {
        CallerPermissions rights = permissions.get();
        return Acknowledgements.active(state, whole.cluster().now()).stream()
                .filter(each -> AcknowledgementPolicy.maySee(state, rights, each));
    }

    private List<AcknowledgementSummary> add(AcknowledgementRequest request) {
        FindingCode code = code(request.code());
        Long seconds = request.seconds();
        if (seconds != null && (seconds <= 0 || seconds > DURATION_MAX.toSeconds())) {
            throw new ApiException(400, "invalid duration of " + seconds + " seconds: expected 1s to 365d");
        }
        ClusterAccess cluster = whole.cluster();
        ClusterState state = cluster.read();
        List<Acknowledgement> present = status.findings(cluster, state).stream()
                .sorted(Finding.ORDER)
                .map(Acknowledgements::of)
                .filter(selected(code, request.name()))
                .distinct()
                .toList();
        List<Acknowledgement> wanted = seconds == null
                ? present
                : forATime(state, code, request.name(), present)
                        .map(each -> each.toBuilder()
                                .clearKey()
                                .setUntil(Times.of(
                                        cluster.now().plusSeconds(seconds).truncatedTo(ChronoUnit.SECONDS)))
                                .build())
                        .distinct()
                        .toList();
        if (wanted.isEmpty()) {
            throw new ApiException(
                    404, "no finding " + describe(code, request.name()) + "; skep status shows the present ones");
        }
        List<Acknowledgement> added = permitted(state, wanted);
        authorized.execute(command -> command.getChangeAcknowledgementsBuilder().addAllAdd(added));
        Set<Acknowledgement> sent = Set.copyOf(added);
        return summaries(Acknowledgements.stored(cluster.localState()).stream()
                .filter(each -> sent.contains(
                        each.toBuilder().clearUser().clearCreatedAt().build())));
    }

    /** An acknowledgement with an end may precede its finding, as before maintenance. */
    private Stream<Acknowledgement> forATime(
            ClusterState state, FindingCode code, String name, List<Acknowledgement> present) {
        CallerPermissions rights = permissions.get();
        if (name.isEmpty() && rights.isAdministrator()) {
            return Stream.of(Acknowledgement.newBuilder()
                    .setCode(JsonEnums.name(code))
                    .setAllSubjects(true)
                    .setSeverity(
                            present.isEmpty()
                                    ? JsonEnums.name(Finding.Severity.CRITICAL)
                                    : present.getFirst().getSeverity())
                    .build());
        } else if (name.isEmpty() || !present.isEmpty()) {
            return present.stream();
        }
        ClusterState visible = AuthorizedView.of(state, rights);
        return Stream.concat(
                        visible.nodes().values().stream().map(FindingSubjects::of),
                        visible.services().values().stream().map(FindingSubjects::of))
                .map(subject -> Acknowledgements.of(new Finding(code, Finding.Severity.CRITICAL, subject, "")))
                .filter(selected(code, name));
    }

    private List<AcknowledgementSummary> remove(AcknowledgementRemoval request) {
        FindingCode code = code(request.code());
        ClusterState state = whole.cluster().read();
        List<Acknowledgement> found =
                visible(state).filter(selected(code, request.name())).toList();
        if (found.isEmpty()) {
            throw new ApiException(
                    404, "no acknowledgement of " + describe(code, request.name()) + "; skep status acks lists them");
        }
        List<Acknowledgement> removed = permitted(state, found);
        authorized.execute(command -> command.getChangeAcknowledgementsBuilder().addAllRemove(removed));
        return summaries(removed.stream());
    }

    /** Returns those that the caller may change, or else all, so that the command is denied with the reason. */
    private List<Acknowledgement> permitted(ClusterState state, List<Acknowledgement> all) {
        CallerPermissions rights = permissions.get();
        List<Acknowledgement> own = all.stream()
                .filter(each -> AcknowledgementPolicy.mayChange(state, rights, each))
                .toList();
        return own.isEmpty() ? all : own;
    }

    private static Predicate<Acknowledgement> selected(FindingCode code, String name) {
        return each -> each.getCode().equals(JsonEnums.name(code))
                && (name.isEmpty()
                        || each.getSubjectName().equals(name)
                        || each.getSubjectId().equals(name));
    }

    private static String describe(FindingCode code, String name) {
        return JsonEnums.name(code) + (name.isEmpty() ? "" : " about " + name);
    }

    private static FindingCode code(String text) {
        FindingCode code = Objects.requireNonNull(JsonEnums.find(FindingCode.class, text.toLowerCase(Locale.ROOT)));
        return switch (code.category()) {
            case UNKNOWN, HOST, ADOPTION ->
                throw new ApiException(
                        400, "invalid finding code \"" + text + "\": expected one that skep status shows in brackets");
            case QUORUM ->
                throw new ApiException(
                        400, text + " cannot be acknowledged: without a quorum, no other finding is up to date");
            default -> code;
        };
    }

    private static List<AcknowledgementSummary> summaries(Stream<Acknowledgement> acknowledgements) {
        return acknowledgements
                .map(each -> new AcknowledgementSummary(
                        Acknowledgements.code(each),
                        Acknowledgements.severity(each),
                        each.getAllSubjects(),
                        each.getSubjectType(),
                        each.getSubjectId(),
                        each.getSubjectName(),
                        each.getUser(),
                        Times.of(each.getCreatedAt()),
                        each.hasUntil() ? Times.of(each.getUntil()) : null))
                .distinct()
                .toList();
    }
}
