package io.skep.acme;

import com.google.protobuf.ByteString;
import io.skep.common.network.HostAndPort;
import io.skep.common.text.ControlCharacters;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.control.network.certificate.CertificateNeed;
import io.skep.control.network.certificate.CertificateSources;
import io.skep.control.network.certificate.CertificateStep;
import io.skep.control.network.proxy.RouteTable;
import io.skep.linux.MemoryTurns;
import io.skep.store.ClusterState;
import io.skep.wire.AcmeRequest;
import io.skep.wire.AcmeSettings;
import io.skep.wire.CertificateFailure;
import io.skep.wire.CertificateOutcome;
import io.skep.wire.ProxyIssuers;
import io.skep.wire.Secret;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Performs the steps that need the ACME client, one per name at a time, and logs their outcomes. The client's process
 * runs only while there are steps. Not thread-safe.
 */
final class AcmeIssuer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(AcmeIssuer.class);

    /** For each type of challenge. Further steps wait for their turn. */
    private static final int RUNNING_MAX = 100;

    private static final int PROXIES_MAX = 32;

    /** Longer than all waits of one step together. */
    private static final Duration TIMEOUT = Duration.ofMinutes(30);

    private record Running(CertificateStep step, long startNanos) {}

    private final Map<String, Running> running = new HashMap<>();
    private final MemoryTurns memory;
    private final BiConsumer<CertificateStep, CertificateOutcome> onOutcome;
    private @Nullable AcmeProcess client;
    private MemoryTurns.@Nullable Turn turn;
    private AcmeSettings settings = AcmeSettings.getDefaultInstance();

    AcmeIssuer(MemoryTurns memory, BiConsumer<CertificateStep, CertificateOutcome> onOutcome) {
        this.memory = memory;
        this.onOutcome = onOutcome;
    }

    /** Waits for the memory turn that steps need, and returns false if it has one already. */
    boolean takeTurn() throws InterruptedException {
        if (turn != null) {
            return false;
        }
        turn = memory.take(TIMEOUT);
        return true;
    }

    /** Starts the steps whose names have none running, and returns whether any step runs. New settings restart all. */
    boolean start(ClusterState state, List<CertificateStep> due) {
        AcmeSettings wanted = CertificateSources.issuers(state).getAcme();
        if (!wanted.equals(settings)) {
            stopClient();
            settings = wanted;
        }
        for (CertificateStep step : due) {
            long alike = running.values().stream()
                    .filter(each ->
                            each.step().need().dnsChallenge() == step.need().dnsChallenge())
                    .count();
            if (alike < RUNNING_MAX
                    && running.putIfAbsent(step.need().name(), new Running(step, System.nanoTime())) == null) {
                send(state, step);
            }
        }
        if (running.isEmpty()) {
            close();
        }
        return !running.isEmpty();
    }

    /** Waits for a step to end, and returns whether one has. */
    boolean awaitOutcome(Duration timeout) throws InterruptedException {
        try {
            CertificateOutcome outcome = Objects.requireNonNull(client).poll(timeout);
            if (outcome != null) {
                complete(outcome.getName(), outcome);
            } else if (running.values().stream()
                    .anyMatch(each -> System.nanoTime() - each.startNanos() > TIMEOUT.toNanos())) {
                throw new IOException("it timed out after " + TIMEOUT.toMinutes() + " minutes");
            }
            return outcome != null;
        } catch (IOException e) {
            failAll(e);
            return true;
        }
    }

    private void failAll(IOException cause) {
        for (String name : List.copyOf(running.keySet())) {
            fail(name, CertificateFailure.Reason.INTERNAL, "failed to run the ACME client: " + cause.getMessage());
        }
        stopClient();
    }

    private void fail(String name, CertificateFailure.Reason reason, String detail) {
        complete(
                name,
                CertificateOutcome.newBuilder()
                        .setFailure(CertificateFailure.newBuilder()
                                .setReason(reason)
                                .setDetail(detail))
                        .build());
    }

    private void complete(String name, CertificateOutcome outcome) {
        if (outcome.hasFailure()) {
            LOG.warn(
                    "acme: request for {} failed: {}",
                    name,
                    ControlCharacters.escape(outcome.getFailure().getDetail()));
        } else if (outcome.hasOrder()) {
            LOG.info("acme: ordered a certificate for {}", name);
        } else if (outcome.hasIssued()) {
            LOG.info("acme: received certificate {} for {}", outcome.getIssued().getSerial(), name);
        }
        onOutcome.accept(Objects.requireNonNull(running.remove(name)).step(), outcome);
    }

    private void send(ClusterState state, CertificateStep step) {
        ProxyIssuers issuers = CertificateSources.issuers(state);
        CertificateNeed need = step.need();
        AcmeRequest.Builder request = AcmeRequest.newBuilder()
                .setSettings(issuers.getAcme())
                .setAccount(issuers.getAccount())
                .setName(need.name())
                .addAllProxies(proxies(state))
                .setDnsChallenge(need.dnsChallenge());
        ByteString chain =
                need.isMetBy(step.record()) ? step.record().getIssued().getChain() : ByteString.EMPTY;
        switch (step.action()) {
            case OPEN_ORDER -> request.setOpen(chain);
            case FINISH_ORDER -> request.setFinish(need.attempt(step.record()).getOrder());
            case CHECK_RENEWAL -> request.setCheckRenewal(chain);
            case SIGN, IMPORT -> throw new IllegalArgumentException("not an ACME step: " + step);
        }
        if (request.hasFinish()
                && need.dnsChallenge()
                && !issuers.getAcme().getDnsSecret().isEmpty()) {
            Secret secret = CertificateSources.dnsSecret(state).orElse(null);
            if (secret == null) {
                fail(
                        need.name(),
                        CertificateFailure.Reason.DNS_CHALLENGE,
                        "the secret named in dns-secret does not exist");
                return;
            }
            request.setDnsSecret(secret.getSpec().getData());
        }
        try {
            if (client == null) {
                client = new AcmeProcess();
            }
            client.send(request.build());
        } catch (IOException e) {
            failAll(e);
        }
    }

    private static List<String> proxies(ClusterState state) {
        return state.nodes().values().stream()
                .filter(node -> Nodes.isReady(node) && NodeCapabilities.runsProxy(node))
                .map(node -> node.getStatus().getAddr())
                .filter(address -> !address.isEmpty())
                .limit(PROXIES_MAX)
                .map(address ->
                        new HostAndPort(address, RouteTable.settings(state).getHttpPort()).toString())
                .toList();
    }

    /** Abandons the running steps, which can be repeated. */
    private void stopClient() {
        running.clear();
        if (client != null) {
            client.close();
            client = null;
        }
    }

    @Override
    public void close() {
        stopClient();
        if (turn != null) {
            turn.close();
            turn = null;
        }
    }
}
