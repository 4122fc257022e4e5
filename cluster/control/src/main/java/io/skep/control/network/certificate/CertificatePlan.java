package io.skep.control.network.certificate;

import io.skep.common.Times;
import io.skep.control.network.certificate.CertificateStep.Action;
import io.skep.control.network.proxy.RouteTable;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.CertificateAttempt;
import io.skep.wire.CertificateSource;
import io.skep.wire.ProxyCertificate;
import io.skep.wire.ProxyIssuers;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;

/** The outstanding work on certificates, as a function of the state and the time. Empty while the proxy is off. */
public final class CertificatePlan {
    /** How long an unused name keeps its order and its backoff. */
    private static final Duration ATTEMPT_RETENTION = Duration.ofDays(7);

    private final ClusterState state;
    private final Instant now;
    private final Set<String> inUse = new TreeSet<>();
    private final List<CertificateStep> steps = new ArrayList<>();

    public CertificatePlan(ClusterState state, Instant now) {
        this.state = state;
        this.now = now;
        RouteTable routes = RouteTable.of(state);
        CertificateSources sources = new CertificateSources(state, routes);
        Map<String, CertificateNeed> needs = new TreeMap<>();
        for (String host : sources.names()) {
            CertificateNeed need = sources.need(host);
            needs.put(need.name(), need);
            sources.served(host).ifPresent(record -> inUse.add(record.getId()));
        }
        inUse.addAll(needs.keySet());
        needs.values().forEach(need -> plan(need, sources.record(need.name())));
        steps.sort(Comparator.comparing(CertificateStep::action).thenComparing(CertificateStep::due));
    }

    /** Returns the tables that a plan depends on. They are immutable, and compared by identity. */
    public static List<?> inputs(ClusterState state) {
        return List.of(state.table(Kind.CLUSTER), state.services(), state.secrets(), state.proxyCertificates());
    }

    private void plan(CertificateNeed need, ProxyCertificate record) {
        CertificateAttempt attempt = need.attempt(record);
        Instant allowed = OrderBackoff.notBefore(need, attempt, now);
        boolean met = need.isMetBy(record);
        Instant renewal = met ? CertificateTimes.later(Times.of(record.getRenewAt()), allowed) : allowed;
        CertificateSource.Type type = need.source().getType();
        if (type == CertificateSource.Type.SECRET && !met) {
            steps.add(new CertificateStep(Action.IMPORT, need, record, allowed));
        } else if (type == CertificateSource.Type.PRIVATE_CA && !lacksPrivateCa()) {
            boolean fromWrongClock = Times.of(record.getIssued().getNotBefore()).isAfter(now);
            steps.add(new CertificateStep(Action.SIGN, need, record, fromWrongClock ? allowed : renewal));
        } else if (type == CertificateSource.Type.ACME && !lacksAccount()) {
            steps.add(
                    attempt.hasOrder()
                            ? new CertificateStep(Action.FINISH_ORDER, need, record, allowed)
                            : new CertificateStep(Action.OPEN_ORDER, need, record, renewal));
            if (met && record.hasCheckAt() && now.isBefore(Times.of(record.getRenewAt()))) {
                steps.add(new CertificateStep(Action.CHECK_RENEWAL, need, record, Times.of(record.getCheckAt())));
            }
        }
    }

    public boolean lacksPrivateCa() {
        return isEnabled()
                && !RouteTable.settings(state).getLanDomain().isEmpty()
                && CertificateSources.privateCa(state).isEmpty();
    }

    public boolean lacksAccount() {
        ProxyIssuers issuers = CertificateSources.issuers(state);
        return isEnabled() && issuers.hasAcme() && !issuers.hasAccount();
    }

    private boolean isEnabled() {
        return RouteTable.settings(state).getEnabled();
    }

    /** Returns the steps that are due, most urgent first. */
    public Stream<CertificateStep> due() {
        return steps.stream().filter(step -> !step.due().isAfter(now));
    }

    /** Returns the time until another step is due, or the limit if that is shorter. */
    public Duration idleTime(Duration limit) {
        return Duration.between(
                now,
                steps.stream()
                        .map(CertificateStep::due)
                        .filter(now::isBefore)
                        .reduce(now.plus(limit), CertificateTimes::earlier));
    }

    /** Returns the records to remove. An ACME certificate stays until it expires, in case its route returns. */
    public Stream<ProxyCertificate> obsolete() {
        return state.proxyCertificates().values().stream()
                .filter(record -> isEnabled() && !inUse.contains(record.getId()) && !savesAnOrder(record));
    }

    private boolean savesAnOrder(ProxyCertificate record) {
        return (record.getIssuedBy().getType() == CertificateSource.Type.ACME
                        && now.isBefore(Times.of(record.getIssued().getNotAfter())))
                || (record.getAttempt().getSource().getType() == CertificateSource.Type.ACME
                        && now.isBefore(
                                Times.of(record.getMeta().getUpdatedAt()).plus(ATTEMPT_RETENTION)));
    }
}
