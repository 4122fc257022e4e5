package io.skep.apitypes.job;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;
import java.util.List;

/**
 * Jobs. See <a href="../guides/scheduled-jobs.md">scheduled jobs</a> and {@code skep job}. {@code id} is the name or ID
 * of a service in job mode.
 */
public final class JobRoutes {
    /** Lists the jobs with their runs. */
    public static final ApiRoute<None, None, JobList> LIST =
            ApiRoute.of("GET", "/skep/jobs").returns(JobList.class);

    /** Returns one job. */
    public static final ApiRoute<None, None, JobDetails> INSPECT =
            ApiRoute.of("GET", "/skep/jobs/{id}").returns(JobDetails.class);

    /** Starts a run. The status is 409 while one is in progress. */
    public static final ApiRoute<RunQuery, None, StartedRun> RUN =
            ApiRoute.of("POST", "/skep/jobs/{id}/run").withQuery(RunQuery.class).returns(StartedRun.class);

    /**
     * All jobs.
     *
     * @param jobs sorted by name
     */
    public record JobList(List<JobDetails> jobs) {}

    /**
     * The options of a run.
     *
     * @param replace stops a run in progress instead of failing
     */
    public record RunQuery(boolean replace) {}

    /**
     * A new run.
     *
     * @param number its number
     */
    public record StartedRun(long number) {}

    private JobRoutes() {}
}
