package io.skep.acme.client;

import com.google.protobuf.ByteString;
import io.skep.acme.dns.ChallengeRecords;
import io.skep.acme.dns.CloudflareDns;
import io.skep.acme.dns.CommandDns;
import io.skep.acme.dns.DnsProvider;
import io.skep.acme.dns.Rfc2136Dns;
import io.skep.acme.x509.CheckedCertificates;
import io.skep.certs.CredentialException;
import io.skep.certs.x509.Certificates;
import io.skep.certs.x509.PrivateKeys;
import io.skep.common.Times;
import io.skep.control.network.certificate.AcmeSettingsRules;
import io.skep.wire.AcmeAccount;
import io.skep.wire.AcmeOrder;
import io.skep.wire.AcmeRequest;
import io.skep.wire.AcmeSettings;
import io.skep.wire.CertificateFailure;
import io.skep.wire.CertificateFailure.Reason;
import io.skep.wire.CertificateOutcome;
import io.skep.wire.RenewalWindow;
import java.io.IOException;
import java.net.URI;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.PrivateKey;
import java.security.cert.X509Certificate;
import java.security.spec.X509EncodedKeySpec;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.shredzone.acme4j.Account;
import org.shredzone.acme4j.AccountBuilder;
import org.shredzone.acme4j.Authorization;
import org.shredzone.acme4j.Login;
import org.shredzone.acme4j.Order;
import org.shredzone.acme4j.Problem;
import org.shredzone.acme4j.RenewalInfo;
import org.shredzone.acme4j.Session;
import org.shredzone.acme4j.Status;
import org.shredzone.acme4j.challenge.Challenge;
import org.shredzone.acme4j.challenge.Dns01Challenge;
import org.shredzone.acme4j.challenge.Http01Challenge;
import org.shredzone.acme4j.connector.Resource;
import org.shredzone.acme4j.exception.AcmeException;
import org.shredzone.acme4j.exception.AcmeRateLimitedException;
import org.shredzone.acme4j.exception.AcmeServerException;
import org.shredzone.acme4j.util.CSRBuilder;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Performs the steps of orders with acme4j. Each step continues from the status that the CA reports. Thread-safe. */
final class AcmeClient {
    private static final Logger LOG = LoggerFactory.getLogger(AcmeClient.class);
    private static final Duration CA_TIMEOUT = Duration.ofMinutes(2);

    private final AcmeSettings settings;
    private final KeyPair accountKey;
    private final Session session;
    private final ChallengeRecords records;
    private @Nullable Login login;

    AcmeClient(AcmeSettings settings, AcmeAccount account) throws GeneralSecurityException, CredentialException {
        this.settings = settings;
        this.accountKey = new KeyPair(
                KeyFactory.getInstance("EC")
                        .generatePublic(
                                new X509EncodedKeySpec(account.getPublicKey().toByteArray())),
                PrivateKeys.parse(account.getKey(), "the ACME account key", null));
        this.session = new Session(AcmeSettingsRules.directory(settings));
        this.records = new ChallengeRecords(settings.getDnsResolver());
    }

    CertificateOutcome perform(AcmeRequest request) throws InterruptedException {
        CertificateOutcome.Builder outcome = CertificateOutcome.newBuilder();
        try {
            return switch (request.getStepCase()) {
                case OPEN ->
                    outcome.setOrder(open(request.getName(), request.getOpen())).build();
                case FINISH -> finish(request);
                case CHECK_RENEWAL ->
                    outcome.setWindow(renewalWindow(request.getCheckRenewal())).build();
                case STEP_NOT_SET -> throw new IllegalArgumentException("the request has no step");
            };
        } catch (AcmeException | IOException | CredentialException | RuntimeException e) {
            return failed(AcmeProblems.of(e));
        }
    }

    /** Registers the account, or finds it by its key. */
    private synchronized Login login() throws AcmeException {
        if (login != null) {
            return login;
        }
        List<URI> contacts =
                settings.getEmail().isEmpty() ? List.of() : List.of(URI.create("mailto:" + settings.getEmail()));
        AccountBuilder builder = new AccountBuilder().agreeToTermsOfService().useKeyPair(accountKey);
        contacts.forEach(builder::addContact);
        Login found = builder.createLogin(session);
        if (!contacts.isEmpty() && !found.getAccount().getContacts().equals(contacts)) {
            Account.EditableAccount account = found.getAccount().modify();
            account.getContacts().clear();
            account.addContact(contacts.getFirst()).commit();
        }
        login = found;
        return found;
    }

    private AcmeOrder open(String name, ByteString replaced) throws AcmeException, IOException, CredentialException {
        KeyPair key = PrivateKeys.generateEcdsa();
        CSRBuilder request = new CSRBuilder();
        request.addDomain(name);
        request.sign(key);
        Order order = create(name, replaced);
        String token = order.getAuthorizations().stream()
                .flatMap(authorization -> authorization.findChallenge(Http01Challenge.class).stream())
                .map(Http01Challenge::getToken)
                .findFirst()
                .orElse("");
        return AcmeOrder.newBuilder()
                .setUrl(order.getLocation().toString())
                .setHttpToken(token)
                .setKey(ByteString.copyFromUtf8(PrivateKeys.encode(key.getPrivate())))
                .setSigningRequest(ByteString.copyFrom(request.getEncoded()))
                .build();
    }

    private Order create(String name, ByteString replaced) throws AcmeException, CredentialException {
        if (!replaced.isEmpty() && hasRenewalInformation()) {
            try {
                return login().newOrder().domain(name).replaces(leaf(replaced)).create();
            } catch (AcmeRateLimitedException e) {
                throw e;
            } catch (AcmeServerException e) {
                // Another order has replaced it, such as one that a restored backup does not know.
                LOG.info("acme: ordering {} without replacing its certificate: {}", name, e.getMessage());
            }
        }
        return login().newOrder().domain(name).create();
    }

    private CertificateOutcome finish(AcmeRequest request)
            throws AcmeException, IOException, CredentialException, InterruptedException {
        AcmeOrder stored = request.getFinish();
        Order order = login().bindOrder(URI.create(stored.getUrl()).toURL());
        try {
            var _ = order.fetch();
        } catch (AcmeServerException e) {
            boolean unknown = List.of("malformed", "unauthorized").contains(AcmeProblems.type(e.getProblem()));
            return failed(AcmeProblems.of(e).setOrderInvalid(unknown));
        }
        for (Authorization authorization : order.getAuthorizations()) {
            Optional<CertificateFailure.Builder> failure = request.getDnsChallenge()
                    ? authorizeByDns(authorization, request.getDnsSecret().toStringUtf8())
                    : authorizeByHttp(authorization, request.getProxiesList());
            if (failure.isPresent()) {
                return failed(failure.get());
            }
        }
        if (order.waitUntilReady(CA_TIMEOUT) == Status.READY) {
            order.execute(stored.getSigningRequest().toByteArray());
        }
        if (order.waitForCompletion(CA_TIMEOUT) != Status.VALID) {
            String detail = order.getError().map(Problem::toString).orElse("the order has expired");
            return failed(AcmeProblems.failure(Reason.REJECTED, detail).setOrderInvalid(true));
        }
        List<X509Certificate> chain = order.getCertificate().getCertificateChain();
        PrivateKey key = PrivateKeys.parse(stored.getKey(), "the order's key", null);
        try {
            return CertificateOutcome.newBuilder()
                    .setIssued(CheckedCertificates.of(request.getName(), chain, key))
                    .build();
        } catch (CredentialException e) {
            return failed(AcmeProblems.failure(Reason.REJECTED, AcmeProblems.describe(e))
                    .setOrderInvalid(true));
        }
    }

    private Optional<CertificateFailure.Builder> authorizeByHttp(Authorization authorization, List<String> proxies)
            throws AcmeException, InterruptedException {
        Optional<Http01Challenge> challenge = authorization.findChallenge(Http01Challenge.class);
        if (challenge.isPresent() && authorization.getStatus() == Status.PENDING) {
            ChallengeProbe.await(
                    session.getHttpClient(), proxies, challenge.get().getToken());
        }
        return validate(authorization, Http01Challenge.TYPE);
    }

    private Optional<CertificateFailure.Builder> authorizeByDns(Authorization authorization, String secret)
            throws AcmeException, InterruptedException {
        Dns01Challenge challenge =
                authorization.findChallenge(Dns01Challenge.class).orElse(null);
        if (challenge == null) {
            return validate(authorization, Dns01Challenge.TYPE);
        }
        String name = Dns01Challenge.RECORD_NAME_PREFIX + "."
                + authorization.getIdentifier().getDomain();
        try (ChallengeRecords.Entry record = records.open(provider(secret), name, challenge.getDigest())) {
            if (authorization.getStatus() == Status.PENDING) {
                record.publish();
            }
            return validate(authorization, Dns01Challenge.TYPE);
        } catch (IOException e) {
            return Optional.of(AcmeProblems.failure(
                    Reason.DNS_CHALLENGE, "failed to publish " + name + ": " + AcmeProblems.describe(e)));
        }
    }

    private DnsProvider provider(String secret) throws IOException {
        return switch (settings.getDnsProvider()) {
            case AcmeSettingsRules.CLOUDFLARE -> new CloudflareDns(session.getHttpClient(), CloudflareDns.API, secret);
            case AcmeSettingsRules.RFC2136 -> new Rfc2136Dns(settings.getDnsServer(), secret);
            case AcmeSettingsRules.COMMAND -> new CommandDns(settings.getDnsCommand(), secret);
            default -> throw new IOException("unsupported DNS provider " + settings.getDnsProvider());
        };
    }

    private static Optional<CertificateFailure.Builder> validate(Authorization authorization, String type)
            throws AcmeException, InterruptedException {
        Optional<Challenge> challenge = authorization.findChallenge(type);
        if (authorization.getStatus() == Status.PENDING) {
            if (challenge.isEmpty()) {
                return Optional.of(AcmeProblems.failure(Reason.REJECTED, "the CA offers no " + type + " challenge"));
            }
            if (challenge.get().getStatus() == Status.PENDING) {
                challenge.get().trigger();
            }
            var _ = authorization.waitForCompletion(CA_TIMEOUT);
        }
        if (authorization.getStatus() == Status.VALID) {
            return Optional.empty();
        }
        return Optional.of(authorization.getChallenges().stream()
                .flatMap(each -> each.getError().stream())
                .findFirst()
                .map(problem -> AcmeProblems.ofValidation(problem, type.equals(Dns01Challenge.TYPE)))
                .orElseGet(() -> AcmeProblems.failure(Reason.REJECTED, "the authorization has expired"))
                .setOrderInvalid(true));
    }

    private RenewalWindow renewalWindow(ByteString chain) throws AcmeException, CredentialException {
        RenewalWindow.Builder window = RenewalWindow.newBuilder();
        if (hasRenewalInformation()) {
            RenewalInfo information = login().bindRenewalInfo(leaf(chain));
            information.fetch().map(Times::of).ifPresent(window::setCheckAt);
            window.setStart(Times.of(information.getSuggestedWindowStart()))
                    .setEnd(Times.of(information.getSuggestedWindowEnd()));
        }
        return window.build();
    }

    private synchronized boolean hasRenewalInformation() throws AcmeException {
        return session.resourceUrlOptional(Resource.RENEWAL_INFO).isPresent();
    }

    private static X509Certificate leaf(ByteString chain) throws CredentialException {
        return Certificates.parse(chain, "the stored certificate").getFirst();
    }

    private static CertificateOutcome failed(CertificateFailure.Builder failure) {
        return CertificateOutcome.newBuilder().setFailure(failure).build();
    }
}
