package io.skep.proxy;

import java.io.EOFException;
import java.io.IOException;
import java.io.Reader;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** A client of HAProxy's runtime API. Arguments must be free of whitespace and semicolons. */
final class HaproxyApi {
    private static final int TIMEOUT_SECONDS = 20;
    private static final Pattern MAP_FILE = Pattern.compile("(?m)^-?[0-9]+ \\(([^)]+)\\)");
    private static final Pattern STREAM = Pattern.compile("(?m)^(0x[0-9a-f]+): \\[[^]]*] id=([0-9]+) ");

    /** HAProxy has responded with an error. */
    static final class RejectedException extends IOException {
        private static final long serialVersionUID = 1;

        RejectedException(String response) {
            super(response.replace('\n', ' '));
        }
    }

    /** A command must fit into HAProxy's buffer, which is 16 KiB by default. */
    private static final int PAYLOAD_MAX = 15_000;

    private static final String PROMPT = "\n> ";

    private final Path socket;
    private @Nullable SocketChannel pinned;

    HaproxyApi(Path socket) {
        this.socket = socket;
    }

    /** Returns a client for one thread that stays with the current process, even after a reload. */
    HaproxyApi pin() throws IOException {
        HaproxyApi api = new HaproxyApi(socket);
        api.pinned = SocketChannel.open(StandardProtocolFamily.UNIX);
        try {
            api.expectSilence("prompt");
            api.expectSilence("set timeout cli 86400");
            return api;
        } catch (IOException e) {
            api.unpin();
            throw e;
        }
    }

    void unpin() throws IOException {
        if (pinned != null) {
            pinned.close();
        }
    }

    boolean hasClients() throws IOException {
        return send("show info").lines().noneMatch("CurrConns: 0"::equals);
    }

    /** Returns the {@code description} of the running configuration. */
    String description() throws IOException {
        String prefix = "description: ";
        return send("show info")
                .lines()
                .filter(line -> line.regionMatches(true, 0, prefix, 0, prefix.length()))
                .map(line -> line.substring(prefix.length()))
                .findFirst()
                .orElse("");
    }

    /** Returns the state of the only server's health check, such as {@code L6OK}. A running check starts with *. */
    String checkStatus() throws IOException {
        List<List<String>> rows = expect("show stat -1 4 -1", "check_status")
                .lines()
                .map(line -> List.of(line.split(",", -1)))
                .toList();
        return rows.getLast().get(rows.getFirst().indexOf("check_status"));
    }

    /** Returns whether all servers of a backend have failed their health checks. */
    boolean isDown(String backend) throws IOException {
        return send("show stat " + backend + " 2 -1").contains(",DOWN,");
    }

    /** Returns the files of the loaded maps. */
    Set<String> maps() throws IOException {
        return MAP_FILE.matcher(send("show map"))
                .results()
                .map(map -> map.group(1))
                .collect(Collectors.toSet());
    }

    /** Returns the handles of the open streams, by their IDs. */
    Map<String, String> streams() throws IOException {
        Map<String, String> streams = new HashMap<>();
        STREAM.matcher(send("show sess all"))
                .results()
                .forEach(stream -> streams.put(stream.group(2), stream.group(1)));
        return streams;
    }

    /** Closes a stream, unless it has ended. */
    void closeStream(String handle) throws IOException {
        var _ = send("shutdown session " + handle);
    }

    void removeEntry(String map, String key) throws IOException {
        expectSilence("del map " + map + " " + key);
    }

    Map<String, String> entries(String map) throws IOException {
        Map<String, String> current = new HashMap<>();
        send("show map " + map)
                .lines()
                .map(line -> line.split(" ", 3))
                .filter(words -> words.length == 3)
                .forEach(words -> current.put(words[1], words[2]));
        return current;
    }

    /** Replaces the entries of a map atomically, unless it has them already. */
    void setMap(String map, Map<String, String> entries) throws IOException {
        if (entries(map).equals(entries)) {
            return;
        }
        String prepared = expect("prepare map " + map, "New version created");
        String version = "@" + prepared.substring(prepared.lastIndexOf(' ') + 1) + " " + map;
        StringBuilder batch = new StringBuilder();
        int bytes = 0;
        for (Map.Entry<String, String> entry : entries.entrySet()) {
            String line = entry.getKey() + " " + entry.getValue() + "\n";
            int length = line.getBytes(StandardCharsets.UTF_8).length;
            if (bytes + length > PAYLOAD_MAX) {
                expectSilence("add map " + version + " <<\n" + batch);
                batch.setLength(0);
                bytes = 0;
            }
            batch.append(line);
            bytes += length;
        }
        if (!batch.isEmpty()) {
            expectSilence("add map " + version + " <<\n" + batch);
        }
        expectSilence("commit map " + version);
    }

    /** Returns the lines of a stick table. */
    String tableText(String table) throws IOException {
        return expect("show table " + table, "# table: ");
    }

    /** Returns the files of a certificate list. */
    Set<String> certificates(String list) throws IOException {
        return send("show ssl crt-list " + list)
                .lines()
                .filter(line -> !line.startsWith("#"))
                .map(line -> line.split(" ", 2)[0])
                .collect(Collectors.toSet());
    }

    void addCertificate(String list, String file, HaproxySetup.Certificate certificate) throws IOException {
        String entry = file + " " + String.join(" ", certificate.names());
        if (Math.max(certificate.pem().length(), entry.length()) > PAYLOAD_MAX) {
            throw new RejectedException("the certificate is larger than " + PAYLOAD_MAX + " bytes");
        }
        // An interrupted attempt may have left the entry, and a transaction that blocks all others.
        var _ = send("new ssl cert " + file);
        try {
            String set = "set ssl cert " + file + " <<\n" + certificate.pem();
            if (!send(set).contains("Transaction ")) {
                abortTransaction();
                var _ = expect(set, "Transaction ");
            }
            var _ = expect("commit ssl cert " + file, "Success!");
            var _ = expect("add ssl crt-list " + list + " <<\n" + entry + "\n", "Success!");
        } catch (RejectedException e) {
            abortTransaction();
            var _ = send("del ssl cert " + file);
            throw e;
        }
    }

    private void abortTransaction() throws IOException {
        for (String line : send("show ssl cert").lines().toList()) {
            if (line.startsWith("*")) {
                var _ = send("abort ssl cert " + line.substring(1));
            }
        }
    }

    void removeCertificate(String list, String file) throws IOException {
        var _ = expect("del ssl crt-list " + list + " " + file, "deleted in crtlist");
        var _ = expect("del ssl cert " + file, "' deleted!");
    }

    private String expect(String command, String success) throws IOException {
        String response = send(command);
        if (!response.contains(success)) {
            throw new RejectedException(response);
        }
        return response;
    }

    private void expectSilence(String command) throws IOException {
        String response = send(command);
        if (!response.isEmpty()) {
            throw new RejectedException(response);
        }
    }

    /** Returns whether the process answers a command in time. */
    boolean responds(int timeoutSeconds) {
        try {
            return !send("show info", timeoutSeconds).isEmpty();
        } catch (IOException _) {
            return false;
        }
    }

    private String sendAtPrompt(SocketChannel channel, String command) throws IOException {
        if (!channel.isConnected()) {
            channel.connect(UnixDomainSocketAddress.of(socket));
        }
        Channels.newOutputStream(channel).write((command + "\n").getBytes(StandardCharsets.UTF_8));
        Reader reader = Channels.newReader(channel, StandardCharsets.ISO_8859_1);
        StringBuilder response = new StringBuilder();
        char[] buffer = new char[8192];
        while (response.indexOf(PROMPT, response.length() - PROMPT.length()) < 0) {
            int count = reader.read(buffer);
            if (count < 0) {
                throw new EOFException();
            }
            response.append(buffer, 0, count);
        }
        return response.substring(0, response.length() - PROMPT.length()).strip();
    }

    private String send(String command) throws IOException {
        return send(command, TIMEOUT_SECONDS);
    }

    private String send(String command, int timeoutSeconds) throws IOException {
        FutureTask<String> exchange = new FutureTask<>(() -> {
            if (pinned != null) {
                return sendAtPrompt(pinned, command);
            }
            try (SocketChannel channel = SocketChannel.open(UnixDomainSocketAddress.of(socket))) {
                Channels.newOutputStream(channel).write((command + "\n").getBytes(StandardCharsets.UTF_8));
                return new String(Channels.newInputStream(channel).readAllBytes(), StandardCharsets.UTF_8).strip();
            }
        });
        // A Unix socket channel has no timeout, but an interrupt closes it.
        Thread.ofVirtual().name("proxy-api").start(exchange);
        try {
            return exchange.get(timeoutSeconds, TimeUnit.SECONDS);
        } catch (ExecutionException | TimeoutException e) {
            throw new IOException("HAProxy does not respond on " + socket, e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted while waiting for HAProxy", e);
        } finally {
            exchange.cancel(true);
        }
    }
}
