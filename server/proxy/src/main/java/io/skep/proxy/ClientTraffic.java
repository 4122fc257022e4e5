package io.skep.proxy;

import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Finds the routes whose clients have trouble at this node's proxy, from the stick tables of {@code haproxy.cfg}. That
 * starts a probe; by itself it proves nothing, because clients choose their requests and when to give up.
 *
 * <p>Not thread-safe.
 */
final class ClientTraffic {
    /** A client that fails once a minute causes one warning, not many. */
    private static final int MEMORY_SECONDS = 70;

    private static final int SAMPLES_MIN = 3;

    /** Counters wrap around at 32 bits. */
    private record Row(int ended, int counted, int rejected) {
        static final Row ZERO = new Row(0, 0, 0);
    }

    /** @param unanswered requests that have ended without a response, also because their clients gave up */
    private record Counts(int served, int errors, int unanswered, int rejected) {
        static final Counts ZERO = new Counts(0, 0, 0, 0);
    }

    /** Failed requests without a good response between them. */
    private record Streak(long first, long last, int samples) {}

    private final HaproxyProcess process;
    private final HaproxyApi api;
    private final Map<String, Streak> streaks = new HashMap<>();

    /** The time of each route's last 403 or 429, if no good response has followed. */
    private final Map<String, Long> rejections = new HashMap<>();

    private Map<String, Counts> totals = Map.of();
    private Set<String> troubled = Set.of();
    private Set<String> served = Set.of();
    private Set<String> rejected = Set.of();
    private long pid;

    ClientTraffic(Path directory) {
        this.process = new HaproxyProcess(directory);
        this.api = new HaproxyApi(directory.resolve(HaproxyProcess.SOCKET));
    }

    /** @param hangsCount whether a route's unanswered requests count as errors, because no probe would find a hang */
    void sample(long now, Predicate<String> hangsCount) throws IOException {
        troubled = new HashSet<>();
        served = new HashSet<>();
        rejected = new HashSet<>();
        rejections.values().removeIf(time -> now - time > MEMORY_SECONDS);
        streaks.values().removeIf(streak -> now - streak.last() > MEMORY_SECONDS);
        long running = process.pid().orElse(0L);
        if (running == 0) {
            return;
        }
        // In this order, a request that ends between the two reads can only hide an unanswered one.
        Map<String, Row> requests = read("requests");
        Map<String, Row> responses = requests.isEmpty() ? Map.of() : read("responses");
        Map<String, Counts> latest = new HashMap<>();
        requests.forEach((key, request) -> {
            Row response = responses.getOrDefault(key, Row.ZERO);
            Counts after = new Counts(
                    response.counted(), request.counted(), request.ended() - response.ended(), response.rejected());
            Counts before = running == pid ? totals.getOrDefault(key, Counts.ZERO) : after;
            boolean errors = after.errors() - before.errors() > 0;
            boolean unanswered = after.unanswered() - before.unanswered() > 0;
            latest.put(
                    key,
                    unanswered
                            ? after
                            : new Counts(after.served(), after.errors(), before.unanswered(), after.rejected()));
            if (errors || unanswered) {
                troubled.add(key);
            }
            if (after.rejected() != before.rejected() && after.served() == before.served()) {
                rejected.add(key);
                rejections.put(key, now);
            }
            if (after.served() != before.served()) {
                served.add(key);
                rejections.remove(key);
                streaks.remove(key);
            } else if (errors || (unanswered && hangsCount.test(key))) {
                streaks.merge(
                        key, new Streak(now, now, 1), (old, _) -> new Streak(old.first(), now, old.samples() + 1));
            }
        });
        totals = latest;
        pid = running;
    }

    private Map<String, Row> read(String table) throws IOException {
        Map<String, Row> rows = new HashMap<>();
        api.tableText(table)
                .lines()
                .filter(line -> line.contains(" gpc0="))
                .forEach(line -> rows.put(
                        field(line, " key="),
                        new Row(
                                number(line, " conn_cnt=") - number(line, " conn_cur="),
                                number(line, " gpc0="),
                                line.contains(" gpc1=") ? number(line, " gpc1=") : 0)));
        return rows;
    }

    private static int number(String line, String name) {
        return (int) Long.parseLong(field(line, name));
    }

    private static String field(String line, String name) {
        int start = line.indexOf(name) + name.length();
        int end = line.indexOf(' ', start);
        return line.substring(start, end < 0 ? line.length() : end);
    }

    /** Returns whether a request has failed or was abandoned since the previous sample. */
    boolean isTroubled(String key) {
        return troubled.contains(key);
    }

    /** Returns whether clients have got only good responses since the previous sample. */
    boolean isServed(String key) {
        return served.contains(key) && !isTroubled(key);
    }

    /** Returns whether clients have got 403 or 429 since the previous sample, and no good response. */
    boolean isRejected(String key) {
        return rejected.contains(key);
    }

    /** Returns whether they have got that recently, and no good response since. */
    boolean wasRejected(String key) {
        return rejections.containsKey(key);
    }

    /** Returns whether requests have failed for a while, and none has succeeded. */
    boolean keepsFailing(String key) {
        Streak streak = streaks.get(key);
        return streak != null
                && streak.samples() >= SAMPLES_MIN
                && streak.last() - streak.first() >= ProbeSeries.LASTING;
    }

    /** Forgets the errors of an outage that has ended. */
    void forget(String key) {
        streaks.remove(key);
        rejections.remove(key);
    }
}
