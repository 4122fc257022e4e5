package io.skep.control.network.proxy;

import io.skep.common.label.SkepLabel;
import io.skep.common.network.ProxySyntax;
import io.skep.wire.BackendTls;
import java.io.ByteArrayInputStream;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.util.Base64;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Validates how the proxy verifies a backend that speaks HTTPS. */
final class BackendTlsParser {
    static final String PUBLIC = "public";

    private static final int PEM_LENGTH_MAX = 8192;
    private static final String BEGIN = "-----BEGIN CERTIFICATE-----";
    private static final String END = "-----END CERTIFICATE-----";
    private static final Pattern CERTIFICATE = Pattern.compile(BEGIN + "([^-]*)" + END);
    private static final Base64.Encoder BASE64 = Base64.getMimeEncoder(64, new byte[] {'\n'});

    private BackendTlsParser() {}

    /** Returns nothing for a backend that speaks plain HTTP. */
    static Optional<BackendTls> parse(RouteValues values) {
        String name = values.get(SkepLabel.PROXY_TLS_NAME);
        if (!name.isEmpty() && !ProxySyntax.isDomain(name)) {
            throw values.invalid(SkepLabel.PROXY_TLS_NAME, "expected a DNS name such as nas.example.org");
        }
        if (!name.isEmpty() && !values.has(SkepLabel.PROXY_TLS)) {
            throw values.invalid(SkepLabel.PROXY_TLS_NAME, "it has no effect without the setting tls");
        }
        BackendTls.Builder tls = BackendTls.newBuilder().setName(name.toLowerCase(Locale.ROOT));
        switch (values.get(SkepLabel.PROXY_TLS).strip().toLowerCase(Locale.ROOT)) {
            case "", "none" -> {
                return Optional.empty();
            }
            case "unverified" -> tls.setUnverified(true);
            case PUBLIC -> {
                if (name.isEmpty()) {
                    throw values.invalid(SkepLabel.PROXY_TLS, "also set tls-name to the name in the certificate");
                }
            }
            default -> tls.setTrustedPem(trusted(values));
        }
        return Optional.of(tls.build());
    }

    /** Encodes the certificates again, so that nothing else reaches HAProxy. */
    private static String trusted(RouteValues values) {
        String text = values.get(SkepLabel.PROXY_TLS);
        if (text.contains("PRIVATE KEY")) {
            throw values.invalid(SkepLabel.PROXY_TLS, "...", "it contains a private key; give only the certificate");
        }
        StringBuilder pem = new StringBuilder();
        boolean hasRoot = false;
        try {
            for (Matcher found = CERTIFICATE.matcher(text); found.find(); ) {
                X509Certificate certificate = (X509Certificate) CertificateFactory.getInstance("X.509")
                        .generateCertificate(
                                new ByteArrayInputStream(Base64.getMimeDecoder().decode(found.group(1))));
                hasRoot |= certificate.getSubjectX500Principal().equals(certificate.getIssuerX500Principal());
                pem.append(BEGIN + "\n" + BASE64.encodeToString(certificate.getEncoded()) + "\n" + END + "\n");
            }
        } catch (CertificateException | IllegalArgumentException _) {
            throw values.invalid(SkepLabel.PROXY_TLS, "a certificate is damaged; export it again as PEM");
        }
        if (pem.isEmpty() || pem.length() > PEM_LENGTH_MAX) {
            throw values.invalid(
                    SkepLabel.PROXY_TLS, "expected public, unverified, none, or up to 8 KiB of PEM certificates");
        }
        if (!hasRoot) {
            throw values.invalid(
                    SkepLabel.PROXY_TLS, "the certificate is not self-signed; give the root certificate of its CA");
        }
        return pem.toString();
    }
}
