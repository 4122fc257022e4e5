package io.skep.daemon;

import io.skep.linux.LinuxSockets;
import io.skep.linux.SearchPath;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The interface to systemd or a compatible service manager: socket activation through LISTEN_FDS, LISTEN_PID and
 * LISTEN_FDNAMES (sd_listen_fds), and status notifications through NOTIFY_SOCKET (sd_notify).
 *
 * @param notifySocket the notification socket, or empty
 */
record ServiceManager(List<Socket> sockets, String notifySocket) {
    private static final Logger LOG = LoggerFactory.getLogger(ServiceManager.class);
    private static final int FIRST_DESCRIPTOR = 3;
    private static final int SOCKETS_MAX = 1024;
    private static final Duration QUERY_TIMEOUT = Duration.ofSeconds(30);

    ServiceManager {
        sockets = List.copyOf(sockets);
    }

    /** An inherited file descriptor. An unnamed one is called "unknown", as in systemd. */
    record Socket(int fd, String name) {}

    static ServiceManager of(Map<String, String> environment, long pid) {
        String notifySocket = environment.getOrDefault("NOTIFY_SOCKET", "");
        // The variables may have been intended for a parent process.
        if (!environment.getOrDefault("LISTEN_PID", "").equals(Long.toString(pid))) {
            return new ServiceManager(List.of(), notifySocket);
        }
        int count;
        try {
            count = Math.clamp(Integer.parseInt(environment.getOrDefault("LISTEN_FDS", "0")), 0, SOCKETS_MAX);
        } catch (NumberFormatException _) {
            count = 0;
        }
        List<String> names =
                List.of(environment.getOrDefault("LISTEN_FDNAMES", "").split(":", -1));
        List<Socket> sockets = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            String name = i < names.size() ? names.get(i) : "";
            sockets.add(new Socket(FIRST_DESCRIPTOR + i, name.isEmpty() ? "unknown" : name));
        }
        return new ServiceManager(sockets, notifySocket);
    }

    /** Selects sockets by the text after {@code fd://}: a name, a descriptor number, or empty for all. */
    List<Socket> select(String which) {
        return sockets.stream()
                .filter(socket -> which.isEmpty()
                        || socket.name().equals(which)
                        || Integer.toString(socket.fd()).equals(which))
                .toList();
    }

    void ready() {
        sendNotification("READY=1");
    }

    void stopping() {
        sendNotification("STOPPING=1");
    }

    /** Extends the stop timeout to this duration from now. */
    void extendTimeout(Duration more) {
        sendNotification("EXTEND_TIMEOUT_USEC=" + TimeUnit.MICROSECONDS.convert(more));
    }

    /** Returns whether systemd is shutting the host down, as opposed to stopping or restarting this service. */
    boolean isHostShuttingDown() throws InterruptedException {
        try {
            return systemctl("is-system-running").equals("stopping");
        } catch (IOException e) {
            LOG.warn("failed to ask systemd whether the host is shutting down; containers keep running", e);
            return false;
        }
    }

    /** Returns whether the shutdown in progress is a reboot. */
    boolean isHostRebooting() throws InterruptedException {
        try {
            return systemctl("list-jobs", "--full", "reboot.target", "soft-reboot.target", "kexec.target")
                    .contains(".target");
        } catch (IOException e) {
            LOG.warn("failed to ask systemd whether the host will reboot; assuming that it stays off", e);
            return false;
        }
    }

    void reloadUnits() throws IOException, InterruptedException {
        var _ = systemctl("daemon-reload");
    }

    /** Returns a command's output, which is empty without systemd. */
    private String systemctl(String command, String... arguments) throws IOException, InterruptedException {
        Optional<String> systemctl = SearchPath.find("systemctl");
        if (notifySocket.isEmpty() || systemctl.isEmpty()) {
            return "";
        }
        ProcessBuilder builder =
                new ProcessBuilder(systemctl.get(), command).redirectError(ProcessBuilder.Redirect.DISCARD);
        builder.command().addAll(List.of(arguments));
        // systemctl would report its own exit status there.
        builder.environment().remove("NOTIFY_SOCKET");
        Process process = builder.start();
        try (InputStream output = process.getInputStream()) {
            if (!process.waitFor(QUERY_TIMEOUT)) {
                process.destroyForcibly();
                throw new IOException("systemctl " + command + " timed out");
            }
            return new String(output.readAllBytes(), StandardCharsets.UTF_8).strip();
        }
    }

    private void sendNotification(String state) {
        if (notifySocket.isEmpty()) {
            return;
        }
        try {
            LinuxSockets.sendDatagram(notifySocket, state);
        } catch (IOException e) {
            LOG.warn("failed to send {} to the service manager", state, e);
        }
    }
}
