package io.skep.follow;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.common.text.ControlCharacters;
import io.skep.common.text.GoDuration;
import io.skep.control.deployment.follow.GitUrl;
import io.skep.control.deployment.follow.HostedRepository;
import io.skep.linux.SearchPath;
import io.skep.wire.GitSource;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.net.URLEncoder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Runs the system's git with one source's credentials, and with none of the host's git or ssh configuration, keys or
 * environment.
 *
 * <p>{@code timeout} and {@code prlimit} enforce the limits, so that they also hold for git's children and after the
 * daemon has died. Not thread-safe.
 */
final class GitClient implements Closeable {
    /** For commands that write only their output. */
    static final long OUTPUT_BYTES_MAX = 1 << 20;

    private static final long MEMORY_BYTES_MAX = 1L << 30;
    private static final int ERROR_BYTES_MAX = 1000;
    private static final int TIMED_OUT = 124;
    private static final int SSH_PORT = 22;
    private static final String BRANCHES = "refs/heads/";
    private static final String TAGS = "refs/tags/";
    private static final Path DEBIAN_CA_BUNDLE = Path.of("/etc/ssl/certs/ca-certificates.crt");
    private static final Pattern REFERENCE = Pattern.compile("([0-9a-f]{40}|[0-9a-f]{64})\t(.*)");
    private static final String GIT_CONFIG = """
            [core]
            hooksPath = /dev/null
            bigFileThreshold = 16m
            sshCommand = ssh -F \\"$HOME/ssh_config\\"
            [ssh]
            variant = ssh
            [credential]
            helper = store
            [fetch]
            fsckObjects = true
            unpackLimit = 1
            [pack]
            threads = 1
            [maintenance]
            auto = false
            [safe]
            directory = *
            """;
    private static final String SSH_CONFIG = """
            BatchMode yes
            IdentitiesOnly yes
            IdentityAgent none
            IdentityFile "@HOME@/key"
            PreferredAuthentications publickey
            StrictHostKeyChecking yes
            UserKnownHostsFile "@HOME@/known_hosts"
            GlobalKnownHostsFile /dev/null
            UpdateHostKeys no
            LogLevel ERROR
            ServerAliveInterval 15
            """;

    private final GitSource source;
    private final @Nullable HostedRepository hosted;
    private final ScratchDirectory home;
    private final Duration timeout;
    private final long startNanos = System.nanoTime();

    private GitClient(GitSource source, @Nullable HostedRepository hosted, ScratchDirectory home, Duration timeout) {
        this.source = source;
        this.hosted = hosted;
        this.home = home;
        this.timeout = timeout;
    }

    /**
     * Writes the configuration and credentials, which {@link #close} deletes.
     *
     * @param hosted null unless the server runs in this cluster
     * @param runtime a directory in memory
     * @param timeout for all commands together
     */
    static GitClient open(GitSource source, @Nullable HostedRepository hosted, Path runtime, Duration timeout)
            throws IOException {
        GitClient git = new GitClient(source, hosted, ScratchDirectory.in(runtime), timeout);
        try {
            git.configure();
            return git;
        } catch (IOException e) {
            git.close();
            throw e;
        }
    }

    private void configure() throws IOException {
        write(".gitconfig", GIT_CONFIG + httpConfig());
        if (!source.getToken().isEmpty()) {
            // git sends these only to this server, whatever a redirect or submodule names.
            String user = source.getUsername().isEmpty() ? "x-access-token" : source.getUsername();
            write(
                    ".git-credentials",
                    url().server().replace("://", "://" + encode(user) + ":" + encode(source.getToken()) + "@"));
        }
        String authorities = authorities();
        if (!authorities.isEmpty()) {
            write("ca.pem", authorities);
        }
        if (!source.getSshKey().isEmpty()) {
            var _ = program("ssh", "openssh-client");
            write(
                    "ssh_config",
                    SSH_CONFIG.replace("@HOME@", home.path().toString().replace("%", "%%")) + sshHost());
            write("key", source.getSshKey());
            // A server's .pub file has no host name.
            write("known_hosts", source.getSshKnownHosts().replaceAll("(?m)^(?=[\\w@.-]+ AAAA)", "* "));
        }
    }

    private String httpConfig() {
        StringBuilder config = new StringBuilder("[http]\n");
        GitUrl url = url();
        if (url.transport() == GitUrl.Transport.HTTP) {
            // A redirect could make the leader request any URL of its host or LAN.
            config.append("followRedirects = false\n");
        }
        if (hosted != null) {
            config.append("curloptResolve = " + url.host() + ":" + url.port() + ":")
                    .append(hosted.addresses().stream()
                            .map(address -> address.contains(":") ? "[" + address + "]" : address)
                            .collect(Collectors.joining(",")));
        }
        return config.toString();
    }

    /** The alias is the name that {@code ssh-keyscan} prints. */
    private String sshHost() {
        GitUrl url = url();
        return hosted == null || url.transport() != GitUrl.Transport.SSH
                ? ""
                : "Match host " + url.host() + "\nHostName "
                        + hosted.addresses().getFirst() + "\nHostKeyAlias "
                        + (url.port() == SSH_PORT ? url.host() : "[" + url.host() + "]:" + url.port());
    }

    /** Returns the CA certificates to trust in PEM; empty for those of the host. */
    private String authorities() throws IOException {
        String given = source.getCaCertificate();
        if (hosted == null || hosted.rootCertificate().isEmpty()) {
            return given;
        }
        // Submodules may be on other servers.
        String others = given.isEmpty() && Files.exists(DEBIAN_CA_BUNDLE)
                ? new String(Files.readAllBytes(DEBIAN_CA_BUNDLE), UTF_8)
                : given;
        return hosted.rootCertificate().strip() + "\n" + others;
    }

    private static String encode(String text) {
        return URLEncoder.encode(text, UTF_8).replace("+", "%20");
    }

    private void write(String name, String text) throws IOException {
        Path file = Files.createFile(
                home.path().resolve(name),
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        Files.writeString(file, text.replace("\r", "").strip() + "\n");
    }

    GitUrl url() {
        return GitUrl.parse(source.getUrl());
    }

    boolean hasSshKey() {
        return !source.getSshKey().isEmpty();
    }

    /** Returns the commit at the tip of the branch, or else that of the tag, as {@code git clone --branch} does. */
    String head() throws IOException, InterruptedException {
        String name = source.getBranch();
        if (name.isEmpty()) {
            return find("--quiet", "HEAD")
                    .orElseThrow(() -> new IOException(
                            "the repository has no default branch; push a commit, or name a branch with --branch"));
        }
        // With --heads, the server omits its tags and pull requests.
        Optional<String> commit = name.startsWith(TAGS) ? Optional.empty() : find("--heads", qualified(BRANCHES, name));
        if (commit.isEmpty() && !name.startsWith(BRANCHES)) {
            commit = find("--tags", tag());
        }
        return commit.orElseThrow(() -> new IOException("the repository has no branch or tag " + name));
    }

    /** Returns the reference that the source names if that is a tag; empty for the default branch. */
    String tag() {
        return source.getBranch().isEmpty() ? "" : qualified(TAGS, source.getBranch());
    }

    private static String qualified(String prefix, String name) {
        return name.startsWith(prefix) ? name : prefix + name;
    }

    private Optional<String> find(String option, String reference) throws IOException, InterruptedException {
        // An annotated tag is an object of its own, and is listed again with its commit.
        String peeled = reference + "^{}";
        Map<String, String> objects = text(
                        home.path().resolve("none"), "ls-remote", option, "--", source.getUrl(), reference, peeled)
                .lines()
                .map(REFERENCE::matcher)
                .filter(Matcher::matches)
                .collect(Collectors.toMap(line -> line.group(2), line -> line.group(1), (first, _) -> first));
        return Optional.ofNullable(objects.getOrDefault(peeled, objects.get(reference)));
    }

    /** Runs a command, and returns its output. */
    String text(Path repository, String... arguments) throws IOException, InterruptedException {
        Path output = home.path().resolve("output");
        run(repository, ProcessBuilder.Redirect.to(output.toFile()), OUTPUT_BYTES_MAX, arguments);
        return new String(Files.readAllBytes(output), UTF_8);
    }

    /** Runs a command that may write no file larger than {@code fileBytesMax}. */
    void run(Path repository, ProcessBuilder.Redirect output, long fileBytesMax, String... arguments)
            throws IOException, InterruptedException {
        long seconds =
                Math.max(1, timeout.minusNanos(System.nanoTime() - startNanos).toSeconds());
        List<String> command = new ArrayList<>(List.of(
                program("timeout", "coreutils"),
                "-k",
                "2",
                Long.toString(seconds),
                // It would inherit the daemon's protection from the OOM killer.
                program("choom", "util-linux"),
                "--adjust=1000",
                "--",
                program("prlimit", "util-linux"),
                "--core=0",
                "--fsize=" + fileBytesMax,
                "--data=" + MEMORY_BYTES_MAX,
                program("git", "git")));
        command.addAll(List.of(arguments));
        // Beside the repository: a server could fill the runtime directory with the messages of a fetch.
        Path errors = repository.resolveSibling("errors");
        ProcessBuilder builder = new ProcessBuilder(command)
                .directory(home.path().toFile())
                .redirectOutput(output)
                .redirectError(errors.toFile());
        setEnvironment(builder.environment(), repository);
        Process process = builder.start();
        try {
            process.getOutputStream().close();
            int status = process.waitFor();
            if (status == TIMED_OUT) {
                throw new IOException("git timed out after " + GoDuration.format(timeout.toNanos()));
            }
            if (status != 0) {
                throw new IOException(describe(errors, status));
            }
        } finally {
            if (process.isAlive()) {
                // timeout forwards the signal to its process group.
                process.destroy();
                process.onExit().join();
            }
        }
    }

    private void setEnvironment(Map<String, String> environment, Path repository) throws IOException {
        environment.keySet().retainAll(Set.of("PATH"));
        environment.put("HOME", home.path().toString());
        environment.put("GIT_DIR", repository.toString());
        environment.put("GIT_CONFIG_NOSYSTEM", "1");
        environment.put("GIT_ATTR_NOSYSTEM", "1");
        environment.put("GIT_TERMINAL_PROMPT", "0");
        environment.put(
                "GIT_ALLOW_PROTOCOL",
                "https:" + url().transport().name().toLowerCase(Locale.ROOT) + (hasSshKey() ? ":ssh" : ""));
        Path own = home.path().resolve("ca.pem");
        Path bundle = Files.exists(own) ? own : DEBIAN_CA_BUNDLE;
        if (Files.exists(bundle)) {
            environment.put("GIT_SSL_CAINFO", bundle.toString());
            // Otherwise libcurl also loads each file in the host's CA directory, which doubles the cost of a poll.
            environment.put(
                    "GIT_SSL_CAPATH",
                    Files.createDirectories(home.path().resolve("empty")).toString());
        }
    }

    private String describe(Path errors, int status) throws IOException {
        String text;
        try (InputStream in = Files.newInputStream(errors)) {
            text = new String(in.readNBytes(ERROR_BYTES_MAX + source.getToken().length()), UTF_8)
                    .replace(home.path() + "/", "");
        }
        if (text.contains("could not read Username")) {
            return "the server requires a login, or the repository does not exist; check the URL and --token-file";
        }
        if (text.contains("returned error: 30") && url().transport() == GitUrl.Transport.HTTP) {
            return "the server redirects, which is not followed over plain HTTP; use the final URL, which may start"
                    + " with https:// or end in .git";
        }
        if (text.contains("Host key verification failed") || text.contains("HOST IDENTIFICATION HAS CHANGED")) {
            return "the server's host key is not the stored one; verify it, and pass it with --ssh-known-hosts";
        }
        if (text.contains("Permission denied (")) {
            return "the server rejected the deploy key; add its public key to the repository, and check that the private key has no passphrase";
        }
        String cause = (source.getToken().isEmpty() ? text : text.replace(source.getToken(), "***"))
                .lines()
                .takeWhile(line -> !line.startsWith("fatal: Could not read from remote"))
                .map(line -> line.replaceFirst("^(fatal|error): ", "").strip())
                .filter(line -> !line.isEmpty())
                .collect(Collectors.joining("; "));
        return cause.isEmpty() ? "git exited with status " + status : ControlCharacters.escape(cause);
    }

    private static String program(String name, String debianPackage) throws IOException {
        return SearchPath.find(name)
                .orElseThrow(() -> new IOException(name + " is not installed on the leader; install the package "
                        + debianPackage + " on all managers"));
    }

    @Override
    public void close() throws IOException {
        home.close();
    }
}
