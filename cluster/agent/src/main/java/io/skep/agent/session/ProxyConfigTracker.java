package io.skep.agent.session;

import io.skep.wire.ProxyConfig;
import io.skep.wire.ServedCertificate;
import io.skep.wire.SessionMessage;
import java.util.LinkedHashMap;
import java.util.Map;

/** Rebuilds the proxy's configuration from the updates in session messages. It must see each message, in order. */
public final class ProxyConfigTracker {
    private ProxyConfig config = ProxyConfig.getDefaultInstance();

    /** Returns the whole configuration after a message; the default instance while the proxy is off. */
    public ProxyConfig apply(SessionMessage message) {
        if (!message.hasProxy()) {
            config = ProxyConfig.getDefaultInstance();
        } else if (message.getProxy().hasConfig()) {
            Map<String, ServedCertificate> known = new LinkedHashMap<>();
            config.getCertificatesList().forEach(certificate -> known.put(certificate.getId(), certificate));
            ProxyConfig update = message.getProxy().getConfig();
            ProxyConfig.Builder next = update.toBuilder().clearCertificates();
            for (ServedCertificate certificate : update.getCertificatesList()) {
                next.addCertificates(
                        certificate.getChainPem().isEmpty()
                                ? known.getOrDefault(certificate.getId(), certificate)
                                : certificate);
            }
            config = next.build();
        }
        return config;
    }
}
