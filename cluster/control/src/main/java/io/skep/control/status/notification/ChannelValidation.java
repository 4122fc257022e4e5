package io.skep.control.status.notification;

import io.skep.certs.CredentialException;
import io.skep.certs.x509.Certificates;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.store.ClusterState;
import io.skep.wire.ChannelSettings;
import java.net.URI;
import java.net.URISyntaxException;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Validates a notification channel. Errors never quote the URL or a credential. */
public final class ChannelValidation {
    private static final int CHANNELS_MAX = 16;
    private static final int RECIPIENTS_MAX = 20;
    private static final int SETTINGS_BYTES_MAX = 32 << 10;
    private static final Duration DELAY_MAX = Duration.ofDays(1);
    private static final Pattern NAME = Pattern.compile("[a-zA-Z0-9][\\w.-]{0,62}");
    private static final Pattern TOPIC_PATH = Pattern.compile(".*/[\\w-]{1,64}");
    private static final Pattern TOKEN = Pattern.compile("[!-~]*");
    private static final Pattern MAILBOX = Pattern.compile("[\\w.!#$%&'*+/=?^{|}~-]{1,64}@[a-zA-Z0-9.-]{1,253}");
    private static final String NO_LOGIN = "this type takes no login, because its token is part of the URL";

    private ChannelValidation() {}

    public static void validate(ClusterState state, String name, ChannelSettings settings) {
        require(
                NAME.matcher(name).matches(),
                "the name must be 1 to 63 letters, digits, dots, hyphens or underscores, and start with a letter or digit");
        require(
                state.notificationChannels().get(name) != null
                        || state.notificationChannels().size() < CHANNELS_MAX,
                "the cluster already has the maximum of " + CHANNELS_MAX
                        + " channels; remove one with \"skep notify rm\"");
        require(settings.getSerializedSize() <= SETTINGS_BYTES_MAX, "its settings exceed the limit of 32 KiB");
        require(
                settings.getDelaySeconds() >= 0 && settings.getDelaySeconds() <= DELAY_MAX.toSeconds(),
                "the delay must be between 0s and 24h");
        validateCredentials(settings);
        URI url = url(settings);
        if (settings.getType() == ChannelSettings.Type.SMTP) {
            validateMail(settings, url);
        } else {
            validateHttp(settings, url);
        }
    }

    /** Returns the part of a valid channel's URL that is not secret. */
    public static String target(ChannelSettings settings) {
        URI url = url(settings);
        return scheme(url) + "://" + url.getRawAuthority();
    }

    public static String scheme(URI url) {
        return url.getScheme().toLowerCase(Locale.ROOT);
    }

    private static URI url(ChannelSettings settings) {
        URI url;
        try {
            url = new URI(settings.getUrl()).parseServerAuthority();
        } catch (URISyntaxException e) {
            throw invalid("the URL is malformed: " + e.getReason().toLowerCase(Locale.ROOT));
        }
        require(
                url.getScheme() != null && url.getHost() != null,
                "the URL must start with " + (settings.getType() == ChannelSettings.Type.SMTP ? "smtp" : "https")
                        + "://HOST");
        require(url.getPort() != 0 && url.getPort() <= 65_535, "the URL's port must be between 1 and 65535");
        require(url.getRawUserInfo() == null, "the URL contains a login; set the username and the password separately");
        return url;
    }

    private static void validateCredentials(ChannelSettings settings) {
        require(TOKEN.matcher(settings.getToken()).matches(), "the token must be printable ASCII without spaces");
        require(
                settings.getUsername().isEmpty() == settings.getPassword().isEmpty(),
                "the username and the password must be set together");
        require(
                settings.getToken().isEmpty() || settings.getUsername().isEmpty(),
                "set either a token or a username, not both");
        require(
                (settings.getUsername() + settings.getPassword()).chars().noneMatch(Character::isISOControl),
                "the username or the password contains a line break or another control character");
        if (!settings.getCaCertificate().isEmpty()) {
            try {
                var _ = Certificates.parse(settings.getCaCertificateBytes(), "the CA certificate");
            } catch (CredentialException e) {
                throw invalid(String.valueOf(e.getMessage()));
            }
        }
    }

    private static void validateHttp(ChannelSettings settings, URI url) {
        require(List.of("https", "http").contains(scheme(url)), "the URL must start with https:// or http://");
        require(
                settings.getFrom().isEmpty() && settings.getToCount() == 0,
                "only the type smtp has a sender and recipients");
        require(
                settings.getType() != ChannelSettings.Type.NTFY
                        || (TOPIC_PATH.matcher(url.getRawPath()).matches() && url.getRawQuery() == null),
                "the URL must end with a topic of up to 64 letters, digits, hyphens or underscores, as in https://ntfy.sh/TOPIC");
        validateChat(settings, url);
    }

    private static void validateChat(ChannelSettings settings, URI url) {
        Map<String, String> query = ChatUrls.query(url);
        boolean withoutLogin =
                settings.getToken().isEmpty() && settings.getUsername().isEmpty();
        switch (settings.getType()) {
            case DISCORD, SLACK -> {
                require(withoutLogin, NO_LOGIN);
                require(url.getRawPath().length() > 1, "the URL has no path; copy the whole URL of the webhook");
            }
            case TELEGRAM -> {
                require(withoutLogin, NO_LOGIN);
                require(
                        ChatUrls.isTelegram(url) && query.containsKey("chat_id"),
                        "the URL must have the form https://api.telegram.org/botTOKEN/sendMessage?chat_id=CHAT");
                require(
                        Set.of("chat_id", "message_thread_id", "disable_notification")
                                .containsAll(query.keySet()),
                        "the URL can have only the parameters chat_id, message_thread_id and disable_notification");
            }
            case GOTIFY ->
                require(
                        settings.getToken().isEmpty() == query.containsKey("token"),
                        "the type gotify needs an application's token, either as the token or in the URL, as in https://HOST/message?token=TOKEN");
            default -> {}
        }
    }

    private static void validateMail(ChannelSettings settings, URI url) {
        require(
                List.of("smtp", "smtps", "smtp+insecure").contains(scheme(url)),
                "the URL must start with smtp:// (STARTTLS), smtps:// (TLS) or smtp+insecure:// (no encryption)");
        require(url.getRawPath().length() <= 1 && url.getRawQuery() == null, "an SMTP URL has only a host and a port");
        require(settings.getToken().isEmpty(), "the type smtp takes a username and a password, not a token");
        require(
                settings.getPassword().isEmpty() || !scheme(url).equals("smtp+insecure"),
                "smtp+insecure:// would send the password unencrypted; use smtp:// or smtps://");
        require(
                !settings.getFrom().isEmpty() && settings.getToCount() > 0 && settings.getToCount() <= RECIPIENTS_MAX,
                "the type smtp needs a sender (from) and 1 to " + RECIPIENTS_MAX + " recipients (to)");
        Stream.concat(Stream.of(settings.getFrom()), settings.getToList().stream())
                .forEach(address -> require(
                        MAILBOX.matcher(address).matches(),
                        "\"" + NotificationText.line(address) + "\" is not a mail address of the form NAME@DOMAIN"));
    }

    private static void require(boolean condition, String problem) {
        if (!condition) {
            throw invalid(problem);
        }
    }

    private static CommandException invalid(String problem) {
        return new CommandException(Code.INVALID_ARGUMENT, "invalid notification channel: " + problem);
    }
}
