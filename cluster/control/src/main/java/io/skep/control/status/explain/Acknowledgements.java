package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.json.JsonEnums;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.wire.Acknowledgement;
import io.skep.wire.Cluster;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;

/** Matches findings with the acknowledgements of one state. None covers a finding that has become more severe. */
public final class Acknowledgements {
    private final Map<String, List<Acknowledgement>> byCode;

    public Acknowledgements(ClusterState state, Instant now) {
        this.byCode = active(state, now).stream().collect(Collectors.groupingBy(Acknowledgement::getCode));
    }

    public static List<Acknowledgement> stored(ClusterState state) {
        Cluster cluster = state.cluster();
        return cluster == null ? List.of() : cluster.getAcknowledgementsList();
    }

    public static List<Acknowledgement> active(ClusterState state, Instant now) {
        return stored(state).stream().filter(each -> !hasExpired(each, now)).toList();
    }

    public static boolean hasExpired(Acknowledgement acknowledgement, Instant now) {
        return acknowledgement.hasUntil() && !now.isBefore(ProtoTimes.instant(acknowledgement.getUntil()));
    }

    /** Returns the acknowledgement of a finding until it changes. */
    public static Acknowledgement of(Finding finding) {
        return Acknowledgement.newBuilder()
                .setCode(JsonEnums.name(finding.code()))
                .setSubjectType(finding.subject().type())
                .setSubjectId(finding.subject().id())
                .setSubjectName(finding.subject().name())
                .setSeverity(JsonEnums.name(finding.severity()))
                .setKey(finding.key())
                .build();
    }

    public boolean cover(Finding finding) {
        return byCode.getOrDefault(JsonEnums.name(finding.code()), List.of()).stream()
                .anyMatch(each -> covers(each, finding));
    }

    public static boolean covers(Acknowledgement acknowledgement, Finding finding) {
        Finding.Subject subject = finding.subject();
        return acknowledgement.getCode().equals(JsonEnums.name(finding.code()))
                && (acknowledgement.getAllSubjects()
                        || (acknowledgement.getSubjectType().equals(subject.type())
                                && acknowledgement.getSubjectId().equals(subject.id())))
                && (acknowledgement.hasUntil() || acknowledgement.getKey().equals(finding.key()))
                && finding.severity().compareTo(severity(acknowledgement)) >= 0;
    }

    public static FindingCode code(Acknowledgement acknowledgement) {
        return Objects.requireNonNull(JsonEnums.find(FindingCode.class, acknowledgement.getCode()));
    }

    public static Finding.Severity severity(Acknowledgement acknowledgement) {
        return Objects.requireNonNull(JsonEnums.find(Finding.Severity.class, acknowledgement.getSeverity()));
    }
}
