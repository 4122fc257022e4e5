package io.skep.notify;

import io.skep.common.Times;
import io.skep.control.status.notification.ChannelValidation;
import io.skep.wire.ChannelSettings;
import io.skep.wire.Notification;
import jakarta.mail.Address;
import jakarta.mail.AuthenticationFailedException;
import jakarta.mail.Message;
import jakarta.mail.MessagingException;
import jakarta.mail.SendFailedException;
import jakarta.mail.Session;
import jakarta.mail.Transport;
import jakarta.mail.internet.InternetAddress;
import jakarta.mail.internet.MimeMessage;
import java.io.IOException;
import java.net.URI;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Date;
import java.util.List;
import java.util.Properties;
import java.util.stream.Collectors;
import javax.net.ssl.SSLSocketFactory;
import org.eclipse.angus.mail.smtp.SMTPAddressFailedException;

/** Sends a plain-text mail over SMTP. The mail library is loaded with this class, at the first mail. */
final class MailDelivery {
    private MailDelivery() {}

    /** Returns which recipients the server has rejected, or an empty string. Fails if nobody gets the mail. */
    static String send(ChannelSettings settings, Notification message, SSLSocketFactory sockets, Duration timeout)
            throws IOException, MessagingException {
        String domain = settings.getFrom().substring(settings.getFrom().indexOf('@') + 1);
        Properties properties = connection(URI.create(settings.getUrl()), sockets, timeout);
        // The host's own name is rarely fully qualified, and its lookup can be slow.
        properties.put("mail.smtp.localhost", domain);
        MimeMessage mail = new MimeMessage(Session.getInstance(properties)) {
            @Override
            protected void updateMessageID() throws MessagingException {
                setHeader("Message-ID", "<skep-" + message.getId() + "@" + domain + ">");
            }
        };
        mail.setFrom(new InternetAddress(settings.getFrom(), "Skep"));
        List<Address> recipients = new ArrayList<>();
        for (String recipient : settings.getToList()) {
            // The constructor would fail the whole mail for one address such as a..b@example.org.
            InternetAddress address = new InternetAddress();
            address.setAddress(recipient);
            recipients.add(address);
        }
        mail.setRecipients(Message.RecipientType.TO, recipients.toArray(Address[]::new));
        mail.setSubject(message.getTitle(), "UTF-8");
        mail.setSentDate(Date.from(Times.of(message.getTime())));
        mail.setHeader("Auto-Submitted", "auto-generated");
        mail.setText(message.getBody() + (message.getUrl().isEmpty() ? "" : "\n\n" + message.getUrl()), "UTF-8");
        try {
            if (settings.getUsername().isEmpty()) {
                Transport.send(mail, recipients.toArray(Address[]::new));
            } else {
                Transport.send(
                        mail, recipients.toArray(Address[]::new), settings.getUsername(), settings.getPassword());
            }
        } catch (AuthenticationFailedException e) {
            // Without the cause, because the innermost message is the one that is shown.
            throw new IOException("the server rejected the username or the password: " + e.getMessage());
        } catch (SendFailedException e) {
            String rejections = rejections(e);
            if (rejections.isEmpty()) {
                throw e;
            }
            if (e.getValidSentAddresses() == null || e.getValidSentAddresses().length == 0) {
                throw new IOException(rejections);
            }
            return rejections;
        }
        return "";
    }

    /** The addresses come first, because a long error is truncated. */
    private static String rejections(SendFailedException failure) {
        List<SMTPAddressFailedException> rejected = new ArrayList<>();
        for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
            if (cause instanceof SMTPAddressFailedException each) {
                rejected.add(each);
            }
        }
        return rejected.isEmpty()
                ? ""
                : rejected.stream()
                                .map(each -> each.getAddress().getAddress())
                                .collect(Collectors.joining(", ", "the server rejected ", ": "))
                        + rejected.getFirst().getMessage();
    }

    private static Properties connection(URI url, SSLSocketFactory sockets, Duration timeout) {
        boolean tls = ChannelValidation.scheme(url).equals("smtps");
        boolean startTls = ChannelValidation.scheme(url).equals("smtp");
        int defaultPort = tls ? 465 : startTls ? 587 : 25;
        Properties properties = new Properties();
        properties.put("mail.smtp.host", url.getHost());
        properties.put("mail.smtp.port", Integer.toString(url.getPort() < 0 ? defaultPort : url.getPort()));
        properties.put("mail.smtp.ssl.enable", Boolean.toString(tls));
        properties.put("mail.smtp.starttls.required", Boolean.toString(startTls));
        properties.put("mail.smtp.ssl.socketFactory", sockets);
        properties.put("mail.smtp.socketFactory.fallback", "false");
        properties.put("mail.smtp.ssl.checkserveridentity", "true");
        properties.put("mail.smtp.connectiontimeout", Long.toString(timeout.toMillis()));
        properties.put("mail.smtp.timeout", Long.toString(timeout.toMillis()));
        properties.put("mail.smtp.sendpartial", "true");
        // A mail that was accepted must not be sent again because the response to QUIT is missing.
        properties.put("mail.smtp.quitwait", "false");
        return properties;
    }
}
