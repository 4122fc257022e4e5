package io.skep.backup.restic;

import io.skep.wire.BackupRepository;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The kinds of repository that Skep supports: a directory, SFTP, S3 and a REST server, in restic's notation. */
public final class ResticLocation {
    private static final int LENGTH_MAX = 1000;
    private static final String USER = "(?:(?<user>\\w[\\w.@-]*)@)?";
    private static final String HOST = "(?<host>\\w[\\w.-]*|\\[[0-9A-Fa-f:.]+\\])";
    private static final Pattern SFTP_URL = Pattern.compile("sftp://" + USER + HOST + "(?::(?<port>[0-9]{1,5}))?/.+");
    private static final Pattern SFTP = Pattern.compile("sftp:" + USER + HOST + "(?<port>):[^@]+");
    private static final Pattern S3 = Pattern.compile("s3:(?:https?://)?" + HOST + "(?::[0-9]{1,5})?/[^/].*");

    private static final Pattern REST = Pattern.compile("rest:https?://" + HOST + "(?::[0-9]{1,5})?(/\\S*)?");

    private ResticLocation() {}

    /**
     * Checks a location, and that it has the credentials of its kind and no others.
     *
     * @throws IllegalArgumentException with a message that omits the location, which may contain a password
     */
    public static void validate(BackupRepository repository) {
        String location = repository.getLocation();
        boolean sftp = isSftp(location);
        boolean s3 = S3.matcher(location).matches();
        require(
                location.length() <= LENGTH_MAX
                        && location.chars().noneMatch(Character::isISOControl)
                        && (isDirectory(location) || sftp || s3 || isRest(location)),
                "invalid repository: expected an absolute directory, sftp:USER@HOST:PATH, sftp://USER@HOST:PORT/PATH,"
                        + " s3:https://HOST/BUCKET or rest:https://HOST/PATH, without a password in it");
        String password = repository.getPassword();
        // restic trims a password file, and the same text must open the cluster state.
        require(
                !password.isEmpty() && password.equals(password.strip()) && password.length() <= LENGTH_MAX,
                "the repository password must have 1 to " + LENGTH_MAX + " characters, without spaces at its ends");
        List<String> s3Keys = List.of(repository.getS3AccessKeyId(), repository.getS3SecretAccessKey());
        // Without keys, restic would query the cloud metadata service.
        require(
                !s3 || s3Keys.stream().allMatch(key -> key.matches("[!-~]{1,1000}")),
                "an S3 repository needs an access key ID and a secret access key; use --s3-credentials-file");
        require(s3 || s3Keys.stream().allMatch(String::isEmpty), "S3 credentials need an s3: repository");
        require(
                isRest(location) || (repository.getRestUsername() + repository.getRestPassword()).isEmpty(),
                "REST credentials need a rest: repository");
        require(
                repository.getCaCertificate().isEmpty() || s3 || isRest(location),
                "a CA certificate needs a rest: or s3: repository");
        require(repository.getS3Region().matches("[\\w-]{0,100}"), "invalid S3 region");
        require(
                sftp
                        || (repository.getSshPrivateKey().isEmpty()
                                && repository.getSshKnownHosts().isEmpty()),
                "an SSH key and known hosts need an sftp: repository");
    }

    private static void require(boolean condition, String message) {
        if (!condition) {
            throw new IllegalArgumentException(message);
        }
    }

    public static boolean isDirectory(String location) {
        return location.startsWith("/");
    }

    static boolean isRest(String location) {
        return REST.matcher(location).matches();
    }

    /** Returns whether a location is of a kind whose server can refuse deletions. */
    public static boolean mayBeAppendOnly(String location) {
        return isRest(location) || S3.matcher(location).matches();
    }

    /** Returns a REST location with its credentials, which is the only way in which restic 0.14 takes them. */
    static String withLogin(BackupRepository repository) {
        return repository
                .getLocation()
                .replaceFirst(
                        "://",
                        "://" + encoded(repository.getRestUsername()) + ":" + encoded(repository.getRestPassword())
                                + "@");
    }

    static String encoded(String text) {
        return URLEncoder.encode(text, StandardCharsets.UTF_8).replace("+", "%20");
    }

    static boolean isSftp(String location) {
        return sftp(location).matches();
    }

    private static Matcher sftp(String location) {
        return (location.startsWith("sftp://") ? SFTP_URL : SFTP).matcher(location);
    }

    /** Returns the ssh arguments for the port, user and host of an SFTP location. */
    static List<String> sshDestination(String location) {
        Matcher parts = sftp(location);
        require(parts.matches(), "not an SFTP location");
        List<String> arguments = new ArrayList<>();
        String port = parts.group("port");
        if (port != null && !port.isEmpty()) {
            arguments.addAll(List.of("-p", port));
        }
        if (parts.group("user") != null) {
            arguments.addAll(List.of("-l", parts.group("user")));
        }
        arguments.add(parts.group("host").replaceAll("[\\[\\]]", ""));
        return arguments;
    }
}
