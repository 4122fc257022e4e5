package io.skep.apitypes.log;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;

/** Logs. */
public final class LogRoutes {
    /**
     * Searches the <a href="../operations/monitoring.md#container-logs">logs</a> of stacks, services and tasks, for
     * {@code skep logs}. Commas separate the names. {@code stack:NAME} and {@code service:NAME} select one kind;
     * {@code project:NAME[:SERVICE]} and {@code container:NAME} select a project, for administrators;
     * {@code proxy:requests} is the request log, for administrators, which {@code RequestLog} in {@code POST
     * /skep/proxy} turns on. An unknown name gives 404.
     */
    public static final ApiRoute<LogSearchQuery, None, LogSearchEntry> SEARCH = ApiRoute.of("GET", "/skep/logs/{names}")
            .withQuery(LogSearchQuery.class)
            .returnsLines(LogSearchEntry.class, "application/x-ndjson");

    /**
     * Returns the first and the last failure of the current crash loop, for a service or task ID, or for
     * {@code NODE:PROJECT}. {@code skep why} prints them.
     */
    public static final ApiRoute<None, None, CrashLoopFailures> FAILURES =
            ApiRoute.of("GET", "/skep/failures/{id}").returns(CrashLoopFailures.class);

    /**
     * Returns the last 2,000 lines of the daemon's log, at most 1 MiB and unmasked. All nodes serve it, for {@code skep
     * doctor --bundle}. The status is 503 if the node is down, runs Docker Engine, or logs neither to the journal nor
     * to a file.
     */
    public static final ApiRoute<DaemonLogQuery, None, None> DAEMON_LOG = ApiRoute.of("GET", "/skep/daemon-log")
            .withQuery(DaemonLogQuery.class)
            .returnsBytes("text/plain");

    private LogRoutes() {}
}
