package io.skep.simulation.cluster;

import io.skep.common.Times;
import io.skep.control.network.certificate.CertificatePlan;
import io.skep.control.network.certificate.CertificateStep;
import io.skep.control.network.certificate.ProxyCertificateCommands;
import io.skep.simulation.environment.ViolationRecorder;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.AcmeAccount;
import io.skep.wire.AcmeOrder;
import io.skep.wire.AcmeSettings;
import io.skep.wire.CertificateFailure;
import io.skep.wire.CertificateFailure.Reason;
import io.skep.wire.CertificateOutcome;
import io.skep.wire.Cluster;
import io.skep.wire.ProxyCertificate;
import io.skep.wire.RenewalWindow;
import io.skep.wire.ServerCertificate;
import io.skep.wire.UpdateProxyCertificates;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Runs the production plan and commands for ACME orders against a simulated CA. Two runners overlap, as a former leader
 * and its successor do, and crash between planning a step, performing it and storing its outcome.
 *
 * <p>It has its own state, clock and random source, and does not affect the rest of a run.
 */
final class OrderSimulation {
    private static final String NAME = "photos.example.org";
    private static final int RENEWALS = 3;
    private static final int FAULTY_TURNS = 120;
    private static final int RECOVERY_TURNS = 60;
    private static final int FAILED_VALIDATIONS_PER_HOUR = 5;
    private static final Duration LIFETIME = Duration.ofDays(45);
    private static final Duration HOUR = Duration.ofHours(1);

    private final ViolationRecorder verdict;
    private final Random random;
    private final List<OrderRunner> runners = List.of(new OrderRunner(), new OrderRunner());
    private final Map<String, CertificateOutcome> finishedOrders = new TreeMap<>();
    private final List<Instant> failedValidations = new ArrayList<>();
    private ClusterState state = ClusterState.empty();
    private Instant now = Instant.parse("2030-01-01T00:00:00Z");
    private Instant limitedUntil = Instant.EPOCH;
    private int orders;
    private int certificates;
    private boolean faulty;
    private boolean portClosed;

    OrderSimulation(ViolationRecorder verdict, Random random) {
        this.verdict = verdict;
        this.random = random;
    }

    void run() {
        Cluster.Builder cluster = Cluster.newBuilder().setId("cluster");
        cluster.getProxyBuilder().setEnabled(true).setDashboardHost(NAME);
        Transaction transaction = new Transaction(state, now);
        transaction.put(Kind.CLUSTER, cluster.build());
        state = transaction.commit();
        execute(UpdateProxyCertificates.newBuilder().setAddAccount(AcmeAccount.getDefaultInstance()));
        changeSettings();
        for (int round = 1; round <= RENEWALS && verdict.first() == null; round++) {
            disturb();
            recover();
            ProxyCertificate stored = state.proxyCertificates().get(NAME);
            String serial = stored == null ? "" : stored.getIssued().getSerial();
            if (stored == null || certificates != round || !serial.equals(Integer.toString(round))) {
                var _ = verdict.violation(
                        "one certificate per renewal",
                        "the CA issued " + certificates + " certificates in " + round
                                + " periods, and the cluster has number \"" + serial + "\"");
                return;
            }
            now = Times.of(stored.getIssued().getNotAfter()).minus(LIFETIME.dividedBy(4));
        }
    }

    private void disturb() {
        faulty = true;
        portClosed = random.nextBoolean();
        for (int turn = 0; turn < FAULTY_TURNS; turn++) {
            now = now.plusSeconds(random.nextInt(30));
            switch (random.nextInt(12)) {
                case 0 -> runners.get(random.nextInt(runners.size())).reset();
                case 1, 2 -> changeSettings();
                case 3, 4 -> runners.getLast().turn();
                default -> runners.getFirst().turn();
            }
        }
    }

    private void recover() {
        faulty = false;
        portClosed = false;
        for (int turn = 0; turn < RECOVERY_TURNS; turn++) {
            now = now.plus(HOUR);
            runners.get(random.nextInt(runners.size())).turn();
        }
        runners.forEach(OrderRunner::reset);
    }

    /** An impatient user, whose changes end the backoff. */
    private void changeSettings() {
        execute(UpdateProxyCertificates.newBuilder()
                .setSetAcme(AcmeSettings.newBuilder()
                        .setDirectory("https://ca.test/directory")
                        .setEmail(random.nextInt(1000) + "@example.org")));
    }

    private void execute(UpdateProxyCertificates.Builder change) {
        Transaction transaction = new Transaction(state, now);
        var _ = ProxyCertificateCommands.update(transaction, now, change.build());
        state = transaction.isEmpty() ? state : transaction.commit();
    }

    private CertificateOutcome respond(CertificateStep step) {
        CertificateOutcome outcome = switch (step.action()) {
            case OPEN_ORDER -> open(step.record().getAttempt().getFailure().getReason() == Reason.RATE_LIMIT);
            case FINISH_ORDER ->
                finishedOrders.computeIfAbsent(
                        step.record().getAttempt().getOrder().getUrl(), _ -> finish());
            default -> window(step.record().getIssued());
        };
        boolean responseLost = faulty && random.nextInt(6) == 0;
        return responseLost ? failed(CertificateFailure.newBuilder().setReason(Reason.CA_UNAVAILABLE)) : outcome;
    }

    private CertificateOutcome open(boolean knowsOfLimit) {
        if (faulty && random.nextInt(30) == 0 && now.isAfter(limitedUntil)) {
            limitedUntil = now.plus(HOUR.multipliedBy(3));
        }
        if (now.isBefore(limitedUntil) && knowsOfLimit) {
            var _ = verdict.violation("CA rate limits", "ordered at " + now + " despite a limit until " + limitedUntil);
        }
        if (now.isBefore(limitedUntil)) {
            return failed(
                    CertificateFailure.newBuilder().setReason(Reason.RATE_LIMIT).setRetryAt(Times.of(limitedUntil)));
        }
        orders++;
        return CertificateOutcome.newBuilder()
                .setOrder(AcmeOrder.newBuilder().setUrl("order/" + orders))
                .build();
    }

    private CertificateOutcome finish() {
        if (portClosed) {
            failedValidations.removeIf(now.minus(HOUR)::isAfter);
            failedValidations.add(now);
            if (failedValidations.size() >= FAILED_VALIDATIONS_PER_HOUR) {
                var _ = verdict.violation("CA rate limits", "validations failed at " + failedValidations);
            }
            return failed(CertificateFailure.newBuilder()
                    .setReason(Reason.PORT_UNREACHABLE)
                    .setOrderInvalid(true));
        }
        certificates++;
        return CertificateOutcome.newBuilder()
                .setIssued(ServerCertificate.newBuilder()
                        .setSerial(Integer.toString(certificates))
                        .setNotAfter(Times.of(now.plus(LIFETIME))))
                .build();
    }

    private static CertificateOutcome window(ServerCertificate certificate) {
        Instant start = Times.of(certificate.getNotAfter()).minus(LIFETIME.dividedBy(3));
        return CertificateOutcome.newBuilder()
                .setWindow(RenewalWindow.newBuilder().setStart(Times.of(start)).setEnd(Times.of(start.plus(HOUR))))
                .build();
    }

    private static CertificateOutcome failed(CertificateFailure.Builder failure) {
        return CertificateOutcome.newBuilder().setFailure(failure).build();
    }

    /** The order thread of one manager. */
    private final class OrderRunner {
        private @Nullable CertificateStep step;
        private @Nullable CertificateOutcome outcome;

        void turn() {
            if (step == null) {
                step = new CertificatePlan(state, now).due().findFirst().orElse(null);
            } else if (outcome == null) {
                outcome = respond(step);
            } else {
                execute(UpdateProxyCertificates.newBuilder().addPut(step.completed(outcome, now)));
                reset();
            }
        }

        void reset() {
            step = null;
            outcome = null;
        }
    }
}
