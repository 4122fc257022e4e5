package io.skep.control.deployment.follow;

import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.wire.FollowSettings;
import io.skep.wire.GitSource;
import java.util.regex.Pattern;

/** Validates the settings of a followed stack, without contacting the repository. */
final class FollowValidation {
    private static final int SETTINGS_KIBIBYTES_MAX = 128;
    private static final int TEXT_LENGTH_MAX = 255;
    private static final int INTERVAL_SECONDS_MIN = 5;
    private static final int INTERVAL_SECONDS_MAX = 86_400;
    private static final int TIMEOUT_SECONDS_MAX = 3600;
    private static final int FILES_MAX = 100;
    private static final Pattern FILE = Pattern.compile("(?!/)[^\\p{C}\\\\]+");
    private static final Pattern NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9_-]{0,60}");
    private static final Pattern NOT_IN_BRANCH = Pattern.compile("[\\p{C}\\s~^:?*\\[\\\\]|\\.\\.|@\\{|//|^[-/.]|[/.]$");
    private static final Pattern NOT_IN_PATH = Pattern.compile("\\p{C}|\\\\|^/|(^|/)\\.\\.(/|$)");

    private FollowValidation() {}

    static void validate(String name, FollowSettings settings) {
        require(
                NAME.matcher(name).matches(),
                "invalid stack name \"" + name + "\": expected at most 61 letters, digits, - and _");
        require(
                settings.getSerializedSize() <= SETTINGS_KIBIBYTES_MAX << 10,
                "the settings, credentials and env file exceed the limit of " + SETTINGS_KIBIBYTES_MAX
                        + " KiB together");
        String path = settings.getPath();
        require(
                path.length() <= TEXT_LENGTH_MAX && !NOT_IN_PATH.matcher(path).find(),
                "invalid path \"" + path + "\": expected a relative path inside the repository, such as stacks/shop");
        require(settings.getComposeFilesCount() <= FILES_MAX, "the Compose files exceed the limit of " + FILES_MAX);
        for (String file : settings.getComposeFilesList()) {
            // It may lead to a parent directory. The deployment checks that it stays in the repository.
            require(
                    file.length() <= TEXT_LENGTH_MAX && FILE.matcher(file).matches(),
                    "invalid Compose file \"" + file + "\": expected a relative path, such as compose.prod.yaml");
        }
        int interval = settings.getIntervalSeconds();
        require(
                interval == 0 || (interval >= INTERVAL_SECONDS_MIN && interval <= INTERVAL_SECONDS_MAX),
                "invalid interval: expected 5s to 24h");
        require(
                settings.getTimeoutSeconds() >= 0 && settings.getTimeoutSeconds() <= TIMEOUT_SECONDS_MAX,
                "invalid timeout: expected at most 1h");
        validate(settings.getSource());
    }

    private static void validate(GitSource source) {
        GitUrl.Transport transport;
        try {
            transport = GitUrl.parse(source.getUrl()).transport();
        } catch (IllegalArgumentException e) {
            throw new CommandException(Code.INVALID_ARGUMENT, String.valueOf(e.getMessage()));
        }
        String branch = source.getBranch();
        require(
                branch.length() <= TEXT_LENGTH_MAX
                        && !NOT_IN_BRANCH.matcher(branch).find(),
                "invalid branch \"" + branch + "\": expected a branch or tag, such as main or v1.2");
        if (!source.getToken().isEmpty() && transport != GitUrl.Transport.HTTPS) {
            require(transport == GitUrl.Transport.HTTP, "a token needs an https:// URL");
            require(
                    source.getAllowHttpToken(),
                    "an http:// URL would send the token unencrypted; use https://, or accept that with"
                            + " --allow-http-token");
        }
        require(
                source.getUsername().isEmpty() || !source.getToken().isEmpty(),
                "a user name needs a token; add --token-file");
        require(
                (source.getUsername() + source.getToken()).chars().noneMatch(Character::isISOControl),
                "invalid user name or token: expected one line of text");
        require(
                source.getCaCertificate().isEmpty()
                        || source.getCaCertificate().contains("-----BEGIN CERTIFICATE-----"),
                "invalid CA certificate: expected PEM");
        if (transport == GitUrl.Transport.SSH
                || !source.getSshKey().isEmpty()
                || !source.getSshKnownHosts().isEmpty()) {
            require(
                    source.getSshKey().contains("PRIVATE KEY-----"),
                    "ssh needs a deploy key; pass the private key, in OpenSSH's format, with --ssh-key");
            require(
                    source.getSshKnownHosts().contains(" AAAA"),
                    "ssh needs the server's host key; pass the output of ssh-keyscan with --ssh-known-hosts");
        }
    }

    private static void require(boolean valid, String message) {
        if (!valid) {
            throw new CommandException(Code.INVALID_ARGUMENT, message);
        }
    }
}
