package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.status.AppState;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * What is seen of an app or a service at one moment. Its state follows from a series of these. A cause names only what
 * the viewers of the app's tasks see anyway, and no age, because it is stored.
 *
 * @param seen the state that this moment alone suggests
 * @param since for a fault, its earliest sign; while it runs, its last start. Null if that is not known
 */
public record AppSignal(
        AppState seen,
        @Nullable FindingCode code,
        String cause,
        @Nullable Instant since) {
    private static final int CAUSE_LENGTH_MAX = 200;

    public static AppSignal of(AppState seen) {
        return new AppSignal(seen, null, "", null);
    }

    static AppSignal of(AppState seen, FindingCode code, String cause) {
        String line = cause.lines().findFirst().orElse("");
        return new AppSignal(
                seen, code, line.length() <= CAUSE_LENGTH_MAX ? line : line.substring(0, CAUSE_LENGTH_MAX) + "…", null);
    }

    static AppSignal failing(Finding fault) {
        return of(AppState.FAILING, fault.code(), fault.message());
    }

    static AppSignal starting(String cause) {
        return of(AppState.STARTING, FindingCode.TASK_STARTING, cause);
    }

    static AppSignal shutDown() {
        return of(AppState.STOPPED, FindingCode.SHUTDOWN_IN_PROGRESS, "the cluster is shut down");
    }

    static AppSignal stopped() {
        return new AppSignal(AppState.STOPPED, FindingCode.SERVICE_STOPPED, "", null);
    }

    /** Returns a higher number for a cause that explains more: a lost node above a symptom, and that above a wait. */
    public static int causeRank(@Nullable FindingCode code) {
        if (code == FindingCode.NODE_UNAVAILABLE) {
            return 2;
        }
        return code == FindingCode.SERVICE_DOWN
                        || code == FindingCode.SERVICE_TASKS_MISSING
                        || code == FindingCode.TASK_WAITING
                ? 0
                : 1;
    }

    public AppSignal withSince(@Nullable Instant time) {
        return new AppSignal(seen, code, cause, time);
    }

    public boolean runs() {
        return seen == AppState.ANSWERING || seen == AppState.UNCHECKED;
    }

    /** Returns whether it fails because of its earlier exits, and may be running now. */
    public boolean isCrashLoop() {
        return code == FindingCode.SERVICE_CRASH_LOOP || code == FindingCode.PROJECT_CRASH_LOOP;
    }
}
