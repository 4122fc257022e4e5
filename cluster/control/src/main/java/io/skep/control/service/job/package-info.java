/**
 * Schedules of jobs, and the records of their runs.
 *
 * <p>Start with {@link CronSchedule}, {@link JobSchedule}, {@link HandledTimes} and {@link JobRuns}.
 */
@NullMarked
package io.skep.control.service.job;

import org.jspecify.annotations.NullMarked;
