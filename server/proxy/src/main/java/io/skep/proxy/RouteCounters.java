package io.skep.proxy;

import io.skep.wire.ProxyRoute;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Counts the requests of each route on this node, since the daemon's start. HAProxy counts them in a stick table, which
 * a reload empties: the requests since the last sample are then lost. Thread-safe.
 */
public final class RouteCounters {
    private static final Pattern ENTRY =
            Pattern.compile(" key=(\\S+) .* gpc0=(\\d+) .*http_req_cnt=(\\d+) .*gpc1=(\\d+)");

    /** The errors are the responses with a status of 4xx and 5xx, including the proxy's own. */
    public record Counts(long requests, long clientErrors, long serverErrors) {
        static final Counts ZERO = new Counts(0, 0, 0);

        Counts plus(Counts other) {
            return new Counts(
                    requests + other.requests, clientErrors + other.clientErrors, serverErrors + other.serverErrors);
        }

        /** HAProxy's counters wrap around at 32 bits. */
        Counts since(Counts earlier) {
            return new Counts(
                    (requests - earlier.requests) & 0xffff_ffffL,
                    (clientErrors - earlier.clientErrors) & 0xffff_ffffL,
                    (serverErrors - earlier.serverErrors) & 0xffff_ffffL);
        }
    }

    private final HaproxyProcess process;
    private final HaproxyApi api;
    private volatile Map<String, Counts> totals = Map.of();
    private long pid;

    /** Null until the first sample of an adopted process, whose requests the previous daemon has counted. */
    private @Nullable Map<String, Counts> sampled;

    /** Reads the HAProxy of a {@link NodeProxy}'s directory. */
    public RouteCounters(Path directory) {
        this.process = new HaproxyProcess(directory);
        this.api = new HaproxyApi(directory.resolve(HaproxyProcess.SOCKET));
        this.pid = process.pid().orElse(0L);
    }

    static void addTo(HaproxyDraft draft) {
        draft.add(HaproxyDraft.Section.FRONTEND, """
                  http-request track-sc2 var(txn.key) table routes
                  http-after-response set-var(txn.counted) sc_inc_gpc0(2) if { status 400:499 }
                  http-after-response set-var(txn.counted) sc_inc_gpc1(2) if { status ge 500 }
                """);
        draft.add(HaproxyDraft.Section.BACKENDS, """
                backend routes
                  stick-table type string len 512 size 16k nopurge store gpc0,http_req_cnt,gpc1
                """);
    }

    /** Returns the counts up to the last sample. Does not block. */
    public Counts total(ProxyRoute route) {
        return totals.getOrDefault(RouteMap.key(route), Counts.ZERO);
    }

    /** Reports each route's counts since the previous sample, and forgets all other routes. */
    public synchronized void sample(List<ProxyRoute> routes, BiConsumer<ProxyRoute, Counts> onIncrease)
            throws IOException {
        Optional<Long> running = process.pid();
        Map<String, Counts> now = new HashMap<>();
        ENTRY.matcher(api.tableText("routes"))
                .results()
                .forEach(entry -> now.put(
                        entry.group(1),
                        new Counts(
                                Long.parseLong(entry.group(3)),
                                Long.parseLong(entry.group(2)),
                                Long.parseLong(entry.group(4)))));
        if (running.isEmpty() || !running.equals(process.pid())) {
            return;
        }
        Map<String, Counts> before = running.get() == pid ? Objects.requireNonNullElse(sampled, now) : Map.of();
        // During a reload, the new process may respond before it has written its ID.
        if (!now.keySet().containsAll(before.keySet())
                || now.entrySet().stream()
                        .anyMatch(each -> each.getValue()
                                        .since(before.getOrDefault(each.getKey(), Counts.ZERO))
                                        .requests()
                                > Integer.MAX_VALUE)) {
            sampled = now;
            return;
        }
        Map<String, Counts> next = new HashMap<>();
        for (ProxyRoute route : routes) {
            String key = RouteMap.key(route);
            Counts increase = now.getOrDefault(key, Counts.ZERO).since(before.getOrDefault(key, Counts.ZERO));
            next.put(key, total(route).plus(increase));
            onIncrease.accept(route, increase);
        }
        totals = next;
        sampled = now;
        pid = running.get();
    }
}
