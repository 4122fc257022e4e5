/** Schedules of jobs, and the records of their runs. */
@NullMarked
package io.skep.control.job;

import org.jspecify.annotations.NullMarked;
