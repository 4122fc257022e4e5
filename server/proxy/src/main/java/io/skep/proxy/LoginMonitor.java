package io.skep.proxy;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.linux.AtomicFiles;
import io.skep.wire.LoginUse;
import io.skep.wire.ProxyConfig;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Follows the logins in all HAProxy processes: it closes revoked streams, and collects the uses that the node reports.
 *
 * <p>A process that a reload has replaced accepts no new connection to its runtime API, so one is opened before. That
 * connection ends with the daemon. The next daemon finds the process's streams in the file {@code PID.streams}, and can
 * only end the whole process when one of them is revoked.
 *
 * <p>One thread calls {@link #beforeReload} and {@link #check}; the other methods are thread-safe.
 */
final class LoginMonitor {
    /** From a credential's ID to the second of its last request. */
    static final String MAP = "login-uses.map";

    private static final Logger LOG = LoggerFactory.getLogger(LoginMonitor.class);
    private static final String STREAMS = ".streams";

    private final Path directory;
    private final HaproxyProcess process;
    private final HaproxyApi current;
    private final Map<Long, HaproxyApi> replaced = new ConcurrentHashMap<>();
    private final Map<String, Long> lastUses = new TreeMap<>();

    private volatile LoginAccess access = new LoginAccess(Map.of(), Map.of());
    private volatile List<LoginUse> uses = List.of();
    private volatile Runnable listener = () -> {};

    LoginMonitor(Path directory) {
        this.directory = directory;
        this.process = new HaproxyProcess(directory);
        this.current = new HaproxyApi(directory.resolve(HaproxyProcess.SOCKET));
    }

    /** Returns the last uses. Each changes at most once in its credential's report interval. */
    List<LoginUse> uses() {
        return uses;
    }

    void setListener(Runnable changed) {
        listener = changed;
    }

    /** Returns the time until the next check, which only a session of a few minutes shortens. */
    Duration checkInterval(Duration max) {
        return Duration.ofSeconds(access.credentials().values().stream()
                .mapToLong(LoginAccess.Credential::reportIntervalSeconds)
                .filter(seconds -> seconds > 0)
                .reduce(max.toSeconds(), Math::min));
    }

    void beforeReload() throws IOException {
        Optional<Long> pid = process.pid();
        if (pid.isPresent() && current.maps().contains(LoginStreams.MAP)) {
            saveStreams(pid.get(), current.entries(LoginStreams.MAP).values());
            release(pid.get());
            replaced.put(pid.get(), current.pin());
        }
    }

    /** Must follow each applied configuration. */
    void check(ProxyConfig config, Instant now) throws IOException {
        access = LoginAccess.of(config, now);
        lastUses.keySet().retainAll(access.credentials().keySet());
        long second = now.getEpochSecond();
        if (!access.users().isEmpty()) {
            collectUses(
                    current,
                    LoginStreams.closeRevoked(
                            current, access, stream -> isDue(LoginAccess.credentialOf(stream), second)),
                    second);
        }
        try (DirectoryStream<Path> files = Files.newDirectoryStream(directory, "[0-9]*" + STREAMS)) {
            for (Path file : files) {
                long pid = Long.parseLong(file.getFileName().toString().replace(STREAMS, ""));
                // After a failed reload, the process is still the current one.
                if (!process.isOurs(pid) || process.pid().equals(Optional.of(pid)) || !checkReplaced(pid, second)) {
                    release(pid);
                    Files.deleteIfExists(file);
                }
            }
        }
        List<LoginUse> latest = lastUses.entrySet().stream()
                .map(use -> LoginUse.newBuilder()
                        .setCredential(use.getKey())
                        .setEpochSecond(use.getValue())
                        .build())
                .toList();
        if (!latest.equals(uses)) {
            uses = latest;
            listener.run();
        }
    }

    /** Returns whether the process may still have clients. */
    private boolean checkReplaced(long pid, long second) throws IOException {
        HaproxyApi api = replaced.get(pid);
        if (api != null) {
            try {
                Set<String> open = LoginStreams.closeRevoked(api, access, _ -> true);
                saveStreams(pid, open);
                collectUses(api, open, second);
                return api.hasClients();
            } catch (IOException e) {
                LOG.debug("proxy: lost the connection to replaced HAProxy process {}: {}", pid, e.toString());
                release(pid);
            }
        }
        if (Files.readAllLines(directory.resolve(pid + STREAMS)).stream().noneMatch(access::isRevoked)) {
            return true;
        }
        LOG.info("proxy: stopping replaced HAProxy process {}, which serves a revoked login", pid);
        ProcessHandle.of(pid).filter(_ -> process.isOurs(pid)).ifPresent(ProcessHandle::destroyForcibly);
        return false;
    }

    private void saveStreams(long pid, Collection<String> streams) throws IOException {
        AtomicFiles.write(
                directory.resolve(pid + STREAMS), String.join("\n", streams).getBytes(UTF_8));
    }

    /** An open stream is a use too: some apps send no further request. */
    private void collectUses(HaproxyApi api, Set<String> openStreams, long second) throws IOException {
        Map<String, Long> seen = new HashMap<>();
        // A process that 0.4.0 has started lacks the map.
        if (api.maps().contains(MAP)) {
            for (Map.Entry<String, String> use : api.entries(MAP).entrySet()) {
                seen.put(use.getKey(), Long.parseLong(use.getValue()));
                if (!access.credentials().containsKey(use.getKey())) {
                    api.removeEntry(MAP, use.getKey());
                }
            }
        }
        openStreams.forEach(stream -> seen.put(LoginAccess.credentialOf(stream), second));
        // A clock that was set back must not suppress the reports.
        lastUses.values().removeIf(last -> last > second + 60);
        seen.forEach((id, used) -> {
            if (isDue(id, used)) {
                lastUses.put(id, used);
            }
        });
    }

    private boolean isDue(String id, long second) {
        LoginAccess.Credential credential = access.credentials().get(id);
        return credential != null
                && credential.reportIntervalSeconds() > 0
                && second - lastUses.getOrDefault(id, 0L) >= credential.reportIntervalSeconds();
    }

    /** Closes the connections to replaced processes, which cannot exit before. */
    void releaseAll() {
        replaced.keySet().forEach(this::release);
    }

    private void release(long pid) {
        HaproxyApi api = replaced.remove(pid);
        try {
            if (api != null) {
                api.unpin();
            }
        } catch (IOException e) {
            LOG.debug("proxy: failed to close the connection to HAProxy process {}: {}", pid, e.toString());
        }
    }
}
