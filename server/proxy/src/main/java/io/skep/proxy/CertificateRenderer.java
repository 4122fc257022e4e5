package io.skep.proxy;

import io.skep.wire.ProxyConfig;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Predicate;
import java.util.regex.Pattern;

/**
 * Adds the responses to HTTP-01 challenges, and the download of the private CA's root. Only a new root needs a reload.
 */
final class CertificateRenderer {
    private static final String RULES = HaproxyDraft.resource("challenges.cfg");

    private static final String PAGE = HaproxyDraft.resource("ca.html");
    private static final Predicate<String> IS_BASE64URL =
            Pattern.compile("[A-Za-z0-9_-]{1,512}").asMatchPredicate();

    private CertificateRenderer() {}

    static void addTo(HaproxyDraft draft, ProxyConfig config) {
        Map<String, String> entries = new HashMap<>();
        if (IS_BASE64URL.test(config.getAcmeThumbprint())) {
            entries.put("thumbprint", config.getAcmeThumbprint());
            config.getAcmeTokens().getTokensList().stream()
                    .filter(IS_BASE64URL)
                    .forEach(token -> entries.put(token + ".token", "own"));
            if (!config.hasAcmeTokens()) {
                entries.put("any", "own");
            }
        }
        if (!config.getRootPem().isEmpty()) {
            draft.file("ca.html", PAGE);
            draft.file("ca.crt", config.getRootPem());
            draft.add(HaproxyDraft.Section.FRONTEND, """
                      http-request return content-type text/html file ca.html if { path /.well-known/skep/ca } lan
                      http-request return content-type application/x-x509-ca-cert file ca.crt if { path /.well-known/skep/ca.crt } lan
                    """);
        }
        draft.map("acme.map", entries);

        draft.add(HaproxyDraft.Section.FRONTEND, RULES);
    }
}
