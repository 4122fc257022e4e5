package io.skep.acme;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.TextFormat;
import io.skep.acme.x509.LanCertificateAuthority;
import io.skep.certs.CredentialException;
import io.skep.common.Times;
import io.skep.common.label.SkepLabel;
import io.skep.control.network.certificate.CertificateNeed;
import io.skep.control.network.certificate.CertificatePlan;
import io.skep.control.network.certificate.CertificateSources;
import io.skep.control.network.certificate.CertificateStep;
import io.skep.control.network.certificate.CertificateStep.Action;
import io.skep.control.network.certificate.ProxyCertificateCommands;
import io.skep.control.network.certificate.ServedCertificates;
import io.skep.control.network.proxy.RouteTable;
import io.skep.control.status.explain.CertificateFindings;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.AcmeOrder;
import io.skep.wire.AcmeSettings;
import io.skep.wire.CertificateFailure;
import io.skep.wire.CertificateFailure.Reason;
import io.skep.wire.CertificateOutcome;
import io.skep.wire.Cluster;
import io.skep.wire.PrivateCa;
import io.skep.wire.RenewalWindow;
import io.skep.wire.Secret;
import io.skep.wire.ServedCertificate;
import io.skep.wire.ServerCertificate;
import io.skep.wire.Service;
import io.skep.wire.UpdateProxyCertificates;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs plans, the local issuer and commands on a cluster state. */
class CertificateLifecycleTest {
    private static final String NAME = "shop.example.org";
    private static final String STACK = "com.docker.stack.namespace";

    private ClusterState state = ClusterState.empty();
    private Instant now = Instant.parse("2030-01-01T00:00:00Z");

    @BeforeEach
    void enableProxy() {
        setLanDomain("home");
    }

    @Test
    void renewsAndRemovesLanCertificates() {
        route("shop.home", Map.of());
        String first = served("shop.home");
        assertThat(report("shop.home").summary()).startsWith("private CA, expires in");
        advance(Duration.ofDays(59));
        assertThat(served("shop.home")).isEqualTo(first);
        advance(Duration.ofDays(2));
        assertThat(served("shop.home")).isNotEmpty().isNotEqualTo(first);
        change(transaction -> transaction.remove(Kind.SERVICE, "shop.home"));
        assertThat(state.proxyCertificates().values()).isEmpty();
    }

    @Test
    void aMistypedDomainKeepsTheRoot() {
        PrivateCa root = CertificateSources.privateCa(state).orElseThrow();
        setLanDomain("hmoe");
        setLanDomain("home");
        assertThat(CertificateSources.privateCa(state)).contains(root);
    }

    @Test
    void aSecretAppliesOnlyWithinItsScope() throws CredentialException {
        route(NAME, Map.of(STACK, "shop"));
        route("blog.example.org", Map.of(STACK, "blog"));
        route("lab.example.org", Map.of("team", "lab"));
        String ofStack = secret("shop_tls", "*.example.org", Map.of(STACK, "shop", "digest", "1"));
        String ofTeam = secret("lab_tls", "*.example.org", Map.of("team", "lab"));
        assertThat(served(NAME)).isEqualTo(ofStack);
        assertThat(served("lab.example.org")).isEqualTo(ofTeam);
        assertThat(served("blog.example.org")).isEmpty();
        assertThat(report("blog.example.org").problem()).contains("ACME is off");

        String ofAll = secret("tls", "*.example.org", Map.of());
        assertThat(served("blog.example.org")).isEqualTo(ofAll);
        advance(Duration.ofDays(80));
        assertThat(report(NAME).problem()).isEqualTo("its certificate expires in 10 days");
    }

    @Test
    void aCertificateForAnotherNameReplacesNothing() throws CredentialException {
        route(NAME, Map.of());
        String valid = secret("first", "*.example.org", Map.of());
        secret("second", "other.example.org", Map.of());
        assertThat(served(NAME)).isEqualTo(valid);
        assertThat(report(NAME).problem()).contains("invalid secret", "no subject alternative name");
    }

    /** The certificate is valid for 2,160 hours. */
    @ParameterizedTest
    @CsvSource({"240, 240", "1700, 1700", "-100, 6", "5000, 1800"})
    void followsTheRenewalWindowWithinLimits(int windowHour, int renewalHour) {
        issueThroughAcme();
        Instant start = now.plus(Duration.ofHours(windowHour));
        complete(
                Action.CHECK_RENEWAL,
                CertificateOutcome.newBuilder()
                        .setWindow(RenewalWindow.newBuilder()
                                .setStart(Times.of(start))
                                .setEnd(Times.of(start.plusSeconds(60)))));
        advance(Duration.ofHours(renewalHour).minusSeconds(1));
        assertThat(due()).doesNotContain(Action.OPEN_ORDER);
        advance(Duration.ofMinutes(2));
        assertThat(due()).containsExactly(Action.OPEN_ORDER);
    }

    @Test
    void aReturningRouteNeedsNoOrder() {
        issueThroughAcme();
        change(transaction -> transaction.remove(Kind.SERVICE, NAME));
        advance(Duration.ofDays(30));
        route(NAME, Map.of());
        assertThat(due()).containsExactly(Action.CHECK_RENEWAL);
    }

    @Test
    void aRetryEndsTheBackoffButNoRateLimit() {
        route(NAME, Map.of());
        setAcme(AcmeSettings.newBuilder().setDirectory("https://ca.test"));
        complete(Action.OPEN_ORDER, CertificateOutcome.newBuilder().setFailure(CertificateFailure.newBuilder()));
        assertThat(due()).isEmpty();
        execute(UpdateProxyCertificates.newBuilder().setRetry(NAME));
        complete(
                Action.OPEN_ORDER,
                CertificateOutcome.newBuilder()
                        .setFailure(CertificateFailure.newBuilder()
                                .setReason(Reason.RATE_LIMIT)
                                .setRetryAt(Times.of(now.plus(Duration.ofDays(3))))));
        assertThat(report(NAME).problem()).contains("rate limit", "next attempt in 3 days");
        assertThatThrownBy(() -> execute(UpdateProxyCertificates.newBuilder().setRetry(NAME)))
                .hasMessageContaining("would exceed the CA's rate limit; retry after 2030-01-04T00:00:00Z");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            directory: "http://ca.test"                  | expected an https URL
            email: "a b"                                 | expected an email address
            ca_certificate: "text"                       | ca-certificate
            wildcards: "example.org"                     | such as *.example.org
            wildcards: "*.example.org"                   | a wildcard requires dns-provider
            dns_provider: "other"                        | expected cloudflare, rfc2136 or command
            dns_provider: "cloudflare"                   | requires dns-secret
            dns_provider: "rfc2136"                      | dns-server require each other
            dns_provider: "rfc2136" dns_server: "ns:dns" | expected HOST[:PORT]
            dns_provider: "command" dns_command: "hook"  | expected an absolute path
            """)
    void rejectsInvalidSettings(String text, String message) throws IOException {
        AcmeSettings settings = TextFormat.parse(text, AcmeSettings.class);
        assertThatThrownBy(() -> setAcme(settings.toBuilder())).hasMessageContaining(message);
    }

    @Test
    void alternatesBetweenTheChallengesWithOneBackoff() {
        route(NAME, Map.of());
        setAcme(withProvider());
        for (int minutes : List.of(1, 4)) {
            failOrder(false, Reason.PORT_UNREACHABLE);
            failOrder(true, Reason.DNS_CHALLENGE);
            assertThat(report(NAME).problem()).contains("DNS challenge failed", "port 80");
            advance(Duration.ofMinutes(minutes).minusSeconds(1));
            assertThat(due()).isEmpty();
            advance(Duration.ofSeconds(1));
        }
        assertThat(due()).as("after four failed validations in an hour").isEmpty();
    }

    @Test
    void aNameWhoseKeyAServiceGetsSharesNoWildcard() {
        route(NAME, Map.of());
        Service.Builder mail = Service.newBuilder().setId("mail");
        mail.getSpecBuilder()
                .getTaskBuilder()
                .getContainerBuilder()
                .getHostOptionsBuilder()
                .addTlsNames("mail.example.org");
        change(transaction -> transaction.put(Kind.SERVICE, mail.build()));
        setAcme(withProvider().addWildcards("*.example.org"));
        assertThat(new CertificatePlan(state, now).due().map(CertificateStep::need))
                .allMatch(CertificateNeed::dnsChallenge)
                .map(CertificateNeed::name)
                .containsExactly("*.example.org", "mail.example.org");
    }

    @Test
    void aWildcardRouteNeedsThePrivateCaOrADnsProvider() {
        route("*.apps.home", Map.of());
        route("*.example.org", Map.of());
        setAcme(AcmeSettings.newBuilder().setDirectory("https://ca.test"));
        assertThat(served("*.apps.home")).isNotEmpty();
        assertThat(report("*.example.org").problem()).contains("needs ACME with a DNS provider");
        assertThat(due()).isEmpty();
    }

    private static AcmeSettings.Builder withProvider() {
        return AcmeSettings.newBuilder()
                .setDirectory("https://ca.test")
                .setDnsProvider("command")
                .setDnsCommand("/hook");
    }

    private void failOrder(boolean dns, Reason reason) {
        complete(Action.OPEN_ORDER, CertificateOutcome.newBuilder().setOrder(AcmeOrder.newBuilder()));
        assertThat(new CertificateSources(state, RouteTable.of(state))
                        .need(NAME)
                        .dnsChallenge())
                .isEqualTo(dns);
        complete(
                Action.FINISH_ORDER,
                CertificateOutcome.newBuilder()
                        .setFailure(CertificateFailure.newBuilder()
                                .setReason(reason)
                                .setOrderInvalid(true)));
    }

    private void issueThroughAcme() {
        route(NAME, Map.of());
        setAcme(AcmeSettings.newBuilder().setDirectory("https://ca.test"));
        complete(Action.OPEN_ORDER, CertificateOutcome.newBuilder().setOrder(AcmeOrder.newBuilder()));
        complete(
                Action.FINISH_ORDER,
                CertificateOutcome.newBuilder()
                        .setIssued(ServerCertificate.newBuilder()
                                .setSerial("1f")
                                .setNotAfter(Times.of(now.plus(Duration.ofDays(90))))));
    }

    private void complete(Action expected, CertificateOutcome.Builder outcome) {
        CertificateStep step = new CertificatePlan(state, now).due().findFirst().orElseThrow();
        assertThat(step.action()).isEqualTo(expected);
        execute(UpdateProxyCertificates.newBuilder().addPut(step.completed(outcome.build(), now)));
    }

    private List<Action> due() {
        return new CertificatePlan(state, now)
                .due()
                .map(CertificateStep::action)
                .toList();
    }

    private void setAcme(AcmeSettings.Builder settings) {
        execute(UpdateProxyCertificates.newBuilder().setSetAcme(settings));
    }

    private void setLanDomain(String domain) {
        Cluster.Builder cluster = Objects.requireNonNullElse(state.cluster(), Cluster.getDefaultInstance()).toBuilder();
        cluster.setId("cluster").getProxyBuilder().setEnabled(true).setLanDomain(domain);
        change(transaction -> transaction.put(Kind.CLUSTER, cluster.build()));
    }

    private void route(String host, Map<String, String> labels) {
        Service.Builder service = Service.newBuilder().setId(host);
        service.getSpecBuilder().getAnnotationsBuilder().setName(host).putAllLabels(labels);
        service.getSpecBuilder().getProxyBuilder().addHosts(host);
        change(transaction -> transaction.put(Kind.SERVICE, service.build()));
    }

    /** Creates a secret that is labelled for *.example.org, and returns its chain without the root. */
    private String secret(String id, String validFor, Map<String, String> labels) throws CredentialException {
        PrivateCa root = LanCertificateAuthority.create("org", now);
        ServerCertificate own = LanCertificateAuthority.issue(root, validFor, now);
        Secret.Builder secret = Secret.newBuilder().setId(id);
        secret.getSpecBuilder()
                .setData(own.getKey().concat(own.getChain()).concat(root.getCertificate()))
                .getAnnotationsBuilder()
                .setName(id)
                .putAllLabels(labels)
                .putLabels(SkepLabel.PROXY_CERTIFICATE.key(), "*.example.org");
        change(transaction -> transaction.put(Kind.SECRET, secret.build()));
        return own.getChain().toStringUtf8();
    }

    private String served(String host) {
        return ServedCertificates.of(state, RouteTable.of(state)).stream()
                .filter(each -> each.getNamesList().contains(host))
                .map(ServedCertificate::getChainPem)
                .collect(Collectors.joining());
    }

    private CertificateFindings.Report report(String host) {
        return new CertificateFindings(state, now).of(host);
    }

    private void execute(UpdateProxyCertificates.Builder command) {
        change(transaction -> ProxyCertificateCommands.update(transaction, now, command.build()));
    }

    private void change(Consumer<Transaction> change) {
        Transaction transaction = new Transaction(state, now);
        change.accept(transaction);
        state = transaction.commit();
        advance(Duration.ZERO);
    }

    private void advance(Duration time) {
        now = now.plus(time);
        UpdateProxyCertificates work = new LocalIssuer(state, now).perform(new CertificatePlan(state, now));
        if (!work.equals(UpdateProxyCertificates.getDefaultInstance())) {
            execute(work.toBuilder());
        }
    }
}
