package io.skep.control.network.certificate;

import io.skep.certs.CredentialException;
import io.skep.certs.x509.Certificates;
import io.skep.common.network.HostAndPort;
import io.skep.common.network.ProxySyntax;
import io.skep.control.model.CommandException;
import io.skep.wire.AcmeSettings;
import java.net.URI;
import java.net.URISyntaxException;
import java.util.List;

/** The validation and the defaults of {@link AcmeSettings}. */
public final class AcmeSettingsRules {
    public static final String CLOUDFLARE = "cloudflare";
    public static final String RFC2136 = "rfc2136";
    public static final String COMMAND = "command";

    private static final String LETS_ENCRYPT = "https://acme-v02.api.letsencrypt.org/directory";
    private static final int SIZE_MAX_BYTES = 32 * 1024;

    private AcmeSettingsRules() {}

    public static String directory(AcmeSettings settings) {
        return settings.getDirectory().isEmpty() ? LETS_ENCRYPT : settings.getDirectory();
    }

    static void validate(AcmeSettings settings) {
        require(settings.getSerializedSize() <= SIZE_MAX_BYTES, "they are larger than " + SIZE_MAX_BYTES + " bytes");
        String email = settings.getEmail();
        expect(email.isEmpty() || email.matches("[\\w.+'-]+@[\\w.-]+"), "email", email, "an email address");
        expect(isHttpsUrl(directory(settings)), "directory", settings.getDirectory(), "an https URL");
        if (!settings.getCaCertificate().isEmpty()) {
            try {
                var _ = Certificates.parse(settings.getCaCertificateBytes(), "ca-certificate");
            } catch (CredentialException e) {
                throw invalid(String.valueOf(e.getMessage()));
            }
        }
        for (String name : settings.getWildcardsList()) {
            expect(
                    name.matches("\\*\\.[^A-Z]+") && ProxySyntax.isHost(name.substring(2)),
                    "wildcard",
                    name,
                    "a lower-case name such as *.example.org");
        }
        validateDns(settings);
    }

    private static void validateDns(AcmeSettings settings) {
        String provider = settings.getDnsProvider();
        String command = settings.getDnsCommand();
        expect(
                List.of("", CLOUDFLARE, RFC2136, COMMAND).contains(provider),
                "dns-provider",
                provider,
                "cloudflare, rfc2136 or command");
        require(
                provider.equals(RFC2136) != settings.getDnsServer().isEmpty(),
                "dns-provider rfc2136 and dns-server require each other");
        require(
                provider.equals(COMMAND) != command.isEmpty(),
                "dns-provider command and dns-command require each other");
        expect(command.isEmpty() || command.startsWith("/"), "dns-command", command, "an absolute path");
        expect(isAddress(settings.getDnsServer()), "dns-server", settings.getDnsServer(), "HOST[:PORT]");
        expect(isAddress(settings.getDnsResolver()), "dns-resolver", settings.getDnsResolver(), "HOST[:PORT]");
        if (provider.isEmpty()) {
            require(settings.getWildcardsCount() == 0, "a wildcard requires dns-provider");
            require(settings.getDnsSecret().isEmpty(), "dns-secret requires dns-provider");
            require(settings.getDnsResolver().isEmpty(), "dns-resolver requires dns-provider");
        } else if (!provider.equals(COMMAND)) {
            require(!settings.getDnsSecret().isEmpty(), "dns-provider " + provider + " requires dns-secret");
        }
    }

    private static boolean isHttpsUrl(String text) {
        try {
            URI url = new URI(text);
            return "https".equals(url.getScheme()) && url.getHost() != null;
        } catch (URISyntaxException _) {
            return false;
        }
    }

    private static boolean isAddress(String text) {
        try {
            return text.isEmpty() || HostAndPort.parse(text, 0).host().matches("[\\w.:-]+");
        } catch (IllegalArgumentException _) {
            return false;
        }
    }

    private static void expect(boolean valid, String option, String value, String expected) {
        require(valid, option + " \"" + value + "\": expected " + expected);
    }

    private static void require(boolean valid, String problem) {
        if (!valid) {
            throw invalid(problem);
        }
    }

    private static CommandException invalid(String problem) {
        return new CommandException(CommandException.Code.INVALID_ARGUMENT, "invalid ACME settings: " + problem);
    }
}
