package io.skep.notify;

import io.skep.certs.CredentialException;
import io.skep.certs.x509.Certificates;
import io.skep.control.status.notification.ChannelValidation;
import io.skep.control.status.notification.NotificationText;
import io.skep.linux.HostCertificates;
import io.skep.wire.ChannelSettings;
import io.skep.wire.Notification;
import java.io.IOException;
import java.net.SocketTimeoutException;
import java.net.URI;
import java.net.UnknownHostException;
import java.security.GeneralSecurityException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLSocketFactory;

/** Makes one attempt to deliver a message or a heartbeat. Thread-safe. */
public final class NotificationSender {
    private static final Duration TIMEOUT = Duration.ofSeconds(20);

    private final HostCertificates hostCertificates;

    public NotificationSender(HostCertificates hostCertificates) {
        this.hostCertificates = hostCertificates;
    }

    public SendResult send(ChannelSettings settings, Notification message) throws InterruptedException {
        FutureTask<String> attempt = new FutureTask<>(() -> {
            if (settings.getType() == ChannelSettings.Type.SMTP) {
                return MailDelivery.send(settings, message, sockets(settings), TIMEOUT);
            }
            HttpDelivery.send(settings, message, sockets(settings), TIMEOUT);
            return "";
        });
        // Interrupting a virtual thread closes its socket, also if the server keeps sending slowly.
        Thread.ofVirtual().name("notify-send").start(attempt);
        try {
            String rejections = attempt.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
            return rejections.isEmpty()
                    ? SendResult.SUCCESS
                    : new SendResult(
                            true,
                            NotificationText.line(
                                    "not all recipients got the mail: " + withoutSecrets(rejections, settings)));
        } catch (ExecutionException | TimeoutException e) {
            return new SendResult(
                    false,
                    NotificationText.line("failed to send to " + ChannelValidation.target(settings) + ": "
                            + withoutSecrets(reason(e), settings)));
        } finally {
            attempt.cancel(true);
        }
    }

    private SSLSocketFactory sockets(ChannelSettings settings)
            throws IOException, GeneralSecurityException, CredentialException {
        if (settings.getCaCertificate().isEmpty()) {
            return hostCertificates.sockets();
        }
        List<X509Certificate> roots = Certificates.parse(settings.getCaCertificateBytes(), "the CA certificate");
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(null, hostCertificates.trust(roots).getTrustManagers(), null);
        return context.getSocketFactory();
    }

    private static String reason(Throwable failure) {
        Throwable cause = failure;
        while (cause.getCause() != null) {
            cause = cause.getCause();
        }
        return switch (cause) {
            case TimeoutException _, SocketTimeoutException _ ->
                "no response within " + TIMEOUT.toSeconds() + " s; check the URL's scheme and port";
            case UnknownHostException _ -> "the host name was not found";
            case GeneralSecurityException _ ->
                "its certificate is not trusted (" + cause.getMessage()
                        + "); check the host name, or set its CA with --ca-cert";
            case SSLException _ -> "TLS failed (" + cause.getMessage() + "); check the URL's scheme and port";
            default -> Objects.requireNonNullElse(cause.getMessage(), "the connection was closed");
        };
    }

    /** A library's or a server's text may repeat the request. */
    private static String withoutSecrets(String text, ChannelSettings settings) {
        String result = text;
        URI url = URI.create(settings.getUrl());
        // Some formats change the URL, but keep its path or its query.
        String path = url.getRawPath().length() > 1 ? url.getRawPath() : "";
        String query = Objects.requireNonNullElse(url.getRawQuery(), "");
        for (String secret : List.of(settings.getUrl(), path, query, settings.getToken(), settings.getPassword())) {
            result = secret.isEmpty() ? result : result.replace(secret, "***");
        }
        return result;
    }
}
