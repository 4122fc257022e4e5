package io.skep.api;

import io.skep.common.json.JsonView;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * A real ntfy server and a real SMTP server, both with TLS and a login. {@code testing/lib/notification-servers}
 * fetches them.
 */
public final class NotificationServers implements AutoCloseable {
    public static final String USER = "bee";
    public static final String PASSWORD = "honey-4711";
    public static final String TOPIC = "secret-topic";
    private static final Path ROOT = Path.of("/var/cache/skep-tests/notification");

    /**
     * Prints its ports, and saves each mail as Python's parser reads it. Rejects the recipients that start with "gone"
     * or "full". Exits when its input closes.
     */
    private static final String SMTP_SERVER = """
            import asyncio, email, email.policy, json, os, ssl, sys
            from aiosmtpd.smtp import SMTP, AuthResult
            address, user, password = sys.argv[1:]
            tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
            tls.load_cert_chain("cert.pem", "key.pem")

            class Mailbox:
                async def handle_RCPT(self, server, session, envelope, recipient, options):
                    if recipient.startswith("gone"):
                        return "550 5.1.1 No such user"
                    if recipient.startswith("full") and not os.path.exists("emptied"):
                        return "452 4.2.2 Mailbox full"
                    envelope.rcpt_tos.append(recipient)
                    return "250 OK"

                async def handle_DATA(self, server, session, envelope):
                    mail = email.message_from_bytes(envelope.content, policy=email.policy.default)
                    body = "\\n".join(mail.get_content().splitlines())
                    with open("mails", "a") as mails:
                        print(json.dumps({"title": mail["Subject"], "message": body, "to": envelope.rcpt_tos}), file=mails)
                    return "250 OK"

            def authenticate(server, session, envelope, mechanism, data):
                return AuthResult(success=(data.login.decode(), data.password.decode()) == (user, password), handled=False)

            async def listen(context, **options):
                server = await asyncio.get_running_loop().create_server(
                    lambda: SMTP(Mailbox(), hostname="mail.test", authenticator=authenticate, **options), address, 0, ssl=context)
                return server.sockets[0].getsockname()[1]

            async def main():
                print(json.dumps({
                    "smtp": await listen(None, tls_context=tls, require_starttls=True, auth_required=True),
                    "smtps": await listen(tls, auth_required=True, auth_require_tls=False),
                    "smtp+insecure": await listen(None)}), flush=True)
                await asyncio.to_thread(sys.stdin.read)

            asyncio.run(main())
            """;

    /** A message as its reader sees it. Only mails have recipients. */
    public record Received(String title, String body, List<String> to) {}

    private final Path directory;
    private final String address;
    private final TestCertificate certificate;
    private final List<Process> processes = new ArrayList<>();
    private final int ntfyPort;
    private final JsonView smtpPorts;

    /** Starts the servers on an address of this machine, such as a lab's gateway. */
    public NotificationServers(Path parent, String address) throws IOException, InterruptedException {
        this.directory = Files.createDirectories(parent.resolve("notification-servers"));
        this.address = address;
        this.certificate = new TestCertificate(directory, "IP:" + address);
        Files.writeString(directory.resolve("password"), PASSWORD + "\n");
        Files.writeString(directory.resolve("mails"), "");
        try {
            Process smtp = start("/usr/bin/python3", "-c", SMTP_SERVER, address, USER, PASSWORD);
            String ports = Objects.requireNonNull(smtp.inputReader().readLine(), this::log);
            smtpPorts = JsonView.read(ports.getBytes(StandardCharsets.UTF_8));
            try (ServerSocket free = new ServerSocket(0, 1, InetAddress.ofLiteral(address))) {
                ntfyPort = free.getLocalPort();
            }
            startNtfy();
        } catch (IOException | RuntimeException e) {
            close();
            throw e;
        }
    }

    private void startNtfy() throws IOException {
        Files.writeString(directory.resolve("ntfy.yml"), """
                listen-http: "-"
                listen-https: "%1$s:%2$d"
                cert-file: cert.pem
                key-file: key.pem
                auth-file: users.db
                auth-default-access: read-only
                visitor-request-limit-exempt-hosts: "%1$s"
                """.formatted(address, ntfyPort));
        var _ = start(ntfy(), "serve");
        var _ = poll();
        var _ = output(ntfy(), "user", "add", "--role=admin", USER);
    }

    /** Returns the path of the program. */
    public static String ntfy() {
        return ROOT.resolve("usr/bin/ntfy").toString();
    }

    public String ntfyUrl() {
        return "https://" + address + ":" + ntfyPort + "/" + TOPIC;
    }

    public String createNtfyToken() throws IOException {
        var _ = output(ntfy(), "token", "add", USER);
        return Pattern.compile("tk_\\w+")
                .matcher(log())
                .results()
                .toList()
                .getLast()
                .group();
    }

    /** Returns the URL for {@code smtp} (STARTTLS), {@code smtps}, or {@code smtp+insecure}, which needs no login. */
    public String smtpUrl(String scheme) {
        return scheme + "://" + address + ":" + smtpPorts.number(scheme);
    }

    /** Lets the recipients that start with "full" get mail. */
    public void emptyMailboxes() throws IOException {
        Files.writeString(directory.resolve("emptied"), "");
    }

    public Path certificateFile() {
        return certificate.certificateFile();
    }

    /** Returns the arguments of {@code skep} that add the channel {@code phone}. */
    public String[] addNtfy(String... options) {
        return add(List.of("phone", "ntfy", ntfyUrl()), options);
    }

    /** Returns the arguments of {@code skep} that add the channel {@code mail}. */
    public String[] addSmtp(String... options) {
        return add(
                List.of("mail", "smtp", smtpUrl("smtp"), "--from=skep@example.org", "--to=owner@example.org"), options);
    }

    private String[] add(List<String> channel, String... options) {
        List<String> login = List.of(
                "--username=" + USER,
                "--password-file=" + directory.resolve("password"),
                "--ca-cert=" + certificateFile());
        return Stream.of(List.of("notify", "add"), channel, login, List.of(options))
                .flatMap(List::stream)
                .toArray(String[]::new);
    }

    /** Returns all messages of the topic, oldest first. */
    public List<Received> ntfyMessages() {
        try {
            return parse(poll());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns what a tap opens on the first message that has all these texts. */
    public Optional<String> ntfyLink(String... texts) {
        try {
            for (String line : poll().lines().toList()) {
                JsonView json = JsonView.read(line.getBytes(StandardCharsets.UTF_8));
                if (Stream.of(texts).allMatch(json.text("message")::contains)) {
                    return Optional.of(json.text("click"));
                }
            }
            return Optional.empty();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns all mails, oldest first. */
    public List<Received> mails() {
        try {
            return parse(Files.readString(directory.resolve("mails")));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static List<Received> parse(String text) throws IOException {
        List<Received> messages = new ArrayList<>();
        for (String line : text.substring(0, text.lastIndexOf('\n') + 1).lines().toList()) {
            JsonView json = JsonView.read(line.getBytes(StandardCharsets.UTF_8));
            messages.add(new Received(json.text("title"), json.text("message"), json.strings("to")));
        }
        return messages;
    }

    private String poll() throws IOException {
        String curl = "curl -fsS -m 60 --noproxy * --cacert cert.pem --retry 60 --retry-delay 1 --retry-connrefused ";
        return output((curl + ntfyUrl() + "/json?poll=1").split(" ", -1));
    }

    private String output(String... command) throws IOException {
        Process process = start(command);
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        if (process.onExit().join().exitValue() != 0) {
            throw new IOException(List.of(command) + " failed: " + log());
        }
        processes.remove(process);
        return output;
    }

    private Process start(String... command) throws IOException {
        ProcessBuilder builder = new ProcessBuilder(command)
                .directory(directory.toFile())
                .redirectError(ProcessBuilder.Redirect.appendTo(
                        directory.resolve("log").toFile()));
        builder.environment()
                .put("PYTHONPATH", ROOT.resolve("usr/lib/python3/dist-packages").toString());
        builder.environment().put("NTFY_CONFIG_FILE", "ntfy.yml");
        builder.environment().put("NTFY_PASSWORD", PASSWORD);
        Process process = builder.start();
        processes.add(process);
        return process;
    }

    private String log() {
        try {
            return Files.readString(directory.resolve("log"));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public void close() {
        processes.forEach(process -> process.destroyForcibly().onExit().join());
    }
}
